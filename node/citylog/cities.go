package citylog

import (
	"context"
	"slices"

	"dems"
	"dems/internal/stored/durable"
)

type addRequest struct {
	cities dems.Cities
	done   chan struct{} // closed when their logs are open
}

// Add opens the logs of the cities that have none yet, and waits for that. It must be called by the
// goroutine that appends, before Append or Restored names these cities. If a log cannot be opened,
// Run returns the error.
func (l *Logs) Add(cities dems.Cities) {
	missing := slices.DeleteFunc(slices.Clone(cities), func(c dems.NamedCity) bool { return l.find(c.City) != nil })
	if len(missing) == 0 {
		return
	}

	request := &addRequest{cities: missing, done: make(chan struct{})}
	_ = send(context.Background(), l, l.queue, message{add: request}) // fails only after the end
	select {
	case <-request.done:
	case <-l.done:
	}
}

// add opens the logs of new cities. After a restart their files may have records already. Raft replays
// these, or installs a snapshot, so the files are compared from their first record on.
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

// open opens the logs of some cities, and makes the names of their files durable.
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

// begin compares a log that was just opened with the state from which its records follow.
func (l *Logs) begin(ctx context.Context, log *log, state position) error {
	if log.writer.shortened {
		l.config.Logger.Error("a city log was truncated or deleted and is being repaired; never rotate these files",
			"path", log.path, "records", log.writer.end.records)
	}
	if err := l.compare(ctx, log, state); err != nil {
		return err
	}
	if log.writer != nil {
		log.gap.Store(nil) // of the time before a move
	}

	l.requestVerify(log) // opening has read only what follows the last checkpoint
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
