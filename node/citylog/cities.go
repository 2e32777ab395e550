package citylog

import (
	"context"
	"slices"

	"dems"
	"dems/internal/stored/durable"
)

// addRequest asks the goroutine of Run to open the logs of cities.
type addRequest struct {
	cities dems.Cities
	done   chan struct{} // closed when their logs are open
}

// Add opens a log for each of cities that has none yet, and waits until they are open. It must be called by the
// goroutine that calls Append, before Append or Restored is called for these cities. If a log cannot be opened, Run
// returns the error.
func (l *Logs) Add(cities dems.Cities) {
	missing := slices.DeleteFunc(slices.Clone(cities), func(c dems.NamedCity) bool { return l.find(c.City) != nil })
	if len(missing) == 0 {
		return
	}

	request := &addRequest{cities: missing, done: make(chan struct{})}
	_ = send(context.Background(), l, l.queue, message{add: request}) // fails only if Run has returned
	select {
	case <-request.done:
	case <-l.done:
	}
}

// add opens the logs of new cities. After a restart, their files may already have records. Raft then replays those
// records or installs a snapshot, so the comparison with the state starts at the first record.
func (l *Logs) add(ctx context.Context, request *addRequest) error {
	before := len(l.all())
	if err := l.open(request.cities); err != nil {
		return err
	}

	for _, log := range l.all()[before:] {
		if err := l.begin(ctx, log, position{}); err != nil {
			return err
		}
	}
	close(request.done)
	return nil
}

// open opens or creates the logs of cities, and syncs their directory.
func (l *Logs) open(cities dems.Cities) error {
	dir := l.dir()
	if err := durable.MakeFolder(dir); err != nil {
		return err
	}

	for _, named := range cities {
		opened, err := openLog(dir, named.City)
		if err != nil {
			return err
		}
		logs := append(slices.Clone(l.all()), opened)
		l.logs.Store(&logs)
	}
	return durable.SyncFolder(dir)
}

// begin prepares a log that was just opened. state is the log's position (its number of records and their running hash)
// according to the replicated state, from which Append will continue. begin compares the log with it, and starts a
// repair if necessary.
func (l *Logs) begin(ctx context.Context, log *log, state position) error {
	if log.writer.shortened {
		l.config.Logger.Error("a city log was truncated or deleted and is being repaired; never rotate these files",
			"path", log.path, "records", log.writer.end.records)
	}
	if err := l.compare(ctx, log, state); err != nil {
		return err
	}
	if log.writer != nil {
		// compare has started no repair, so the log is complete. Clear its gap (the report of missing records), which
		// may date from before the log was moved to Config.Archive.
		log.gap.Store(nil)
	}

	l.requestVerify(log) // opening has read only the records after the last checkpoint
	return nil
}

// all returns the logs in the order in which they were opened. It is safe for concurrent use.
func (l *Logs) all() []*log { return *l.logs.Load() }

// find returns the log of a city, or nil. It is safe for concurrent use.
func (l *Logs) find(city dems.City) *log {
	for _, log := range l.all() {
		if log.city == city {
			return log
		}
	}
	return nil
}
