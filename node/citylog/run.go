package citylog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"dems"
	"dems/fsm"
)

// Run writes the logs until ctx ends. It then writes what is queued, syncs everything, and closes the files. If a write
// fails, Run returns the error early. The node must then stop, because later records would be lost.
func (l *Logs) Run(ctx context.Context) error {
	var reading sync.WaitGroup
	reads, stop := context.WithCancel(context.Background())
	reading.Go(func() { l.writeReads(reads) })
	defer func() {
		close(l.done)
		stop()
		reading.Wait()
	}()

	for {
		l.pendingArchive = nil
		if err := l.runInDir(ctx); err != nil || l.pendingArchive == nil {
			return err
		}

		if err := l.archive(l.pendingArchive.keep); err != nil {
			_ = l.Close() // some are closed already
			return err
		}
		// The next runInDir compares the moved logs with l.start. No record may follow a call of Archive, so the state's
		// positions no longer advance, and the logs must end exactly there.
		l.start = l.positions(l.config.State)
	}
}

// runInDir maintains the logs in their current directory until ctx ends, or until they have to be archived, in which
// case l.pendingArchive is set. It closes the logs before it returns.
func (l *Logs) runInDir(ctx context.Context) (err error) {
	working, stop := context.WithCancel(context.Background())
	l.group.Go(func() { l.verify(working) })
	defer func() {
		stop()
		l.group.Wait()
		// Take back the writers from the goroutines that were repairing logs, so that Close closes them.
		for len(l.fetched) > 0 {
			f := <-l.fetched
			f.log.writer = f.writer
		}
		err = errors.Join(err, l.Close())
	}()

	for _, log := range l.all() {
		if err := l.begin(working, log, l.start[log.city]); err != nil {
			return err
		}
	}
	if l.archived {
		l.moved.Store(true) // only now, so that a caller who sees Moved also sees the gaps that begin has found
	}

	err = l.serve(ctx, working)
	if errors.Is(context.Cause(ctx), ErrAbandoned) {
		l.pendingArchive = nil
		return nil
	}
	for err == nil && len(l.queue) > 0 {
		err = l.handle(working, <-l.queue)
	}
	if err != nil && !errors.Is(err, errArchive) {
		return err
	}

	// The records of a file that was deleted would be lost when it is closed. inspect starts a repair that saves them,
	// and the deferred function waits for it.
	if err := l.inspect(working); err != nil {
		return err
	}
	return l.each((*writer).sync)
}

// serve handles messages and inspects the files until ctx ends. The repairs that it starts run until working ends.
func (l *Logs) serve(ctx, working context.Context) (err error) {
	inspections := time.NewTicker(inspectInterval)
	defer inspections.Stop()

	for ctx.Err() == nil && err == nil {
		select {
		case <-ctx.Done():
		case m := <-l.queue:
			err = l.handle(working, m)
		case f := <-l.fetched:
			err = l.resume(working, f)
		case <-inspections.C:
			err = l.inspect(working)
		}
		if err == nil && len(l.queue) == 0 {
			err = l.each((*writer).flush)
		}
	}
	return err
}

func (l *Logs) handle(ctx context.Context, m message) error {
	for _, record := range m.records {
		if err := l.record(ctx, record); err != nil {
			return err
		}
	}
	if m.archive != nil && !l.isArchived(m.archive.keep) {
		l.pendingArchive = m.archive
		return errArchive
	}
	if m.add != nil {
		return l.add(ctx, m.add)
	}
	if m.restored != nil {
		return l.compareAll(ctx, m.restored)
	}
	if m.sync != nil {
		err := l.sync(ctx, m.sync.state)
		m.sync.reply <- err
		if !errors.Is(err, ErrGap) {
			return err
		}
	}
	return nil
}

// record handles one record from Append. If the log already has the record, it compares the two. If it is the next
// record, it appends it. Otherwise earlier records are missing (a gap), and record is held in memory until they have
// been fetched.
func (l *Logs) record(ctx context.Context, record fsm.Record) error {
	log := l.find(record.City)
	switch {
	case log.writer != nil && record.Number < log.writer.end.records:
		return l.checkReplayed(ctx, log, record)
	case log.writer != nil && record.Number == log.writer.end.records:
		log.replay = nil
		return log.writer.append(record.Line)
	}
	log.hold(record, l.heldLimit)
	return l.startFetching(ctx, log, nil)
}

// checkReplayed compares record, which Raft is replaying, with the line that the log already has for it. If they
// differ, it rebuilds the log with only the earlier records, and then handles record again.
func (l *Logs) checkReplayed(ctx context.Context, log *log, record fsm.Record) error {
	replay := log.replay
	if replay == nil || record.Number != replay.records {
		return nil // the log isn't being compared at this record, so the duplicate is just skipped
	}

	confirmed := replay.checkpoint
	line, err := replay.next()
	if err != nil && !errors.Is(err, errGarbled) {
		return err
	}
	if bytes.Equal(line, record.Line) {
		return nil
	}

	if err := l.setAside(log.writer, confirmed.offset); err != nil {
		return err
	}
	if err := l.compare(ctx, log, confirmed.position); err != nil { // the earlier records may be damaged too
		return err
	}
	return l.record(ctx, record)
}

// compareAll compares each log with its position in state, after a snapshot was installed.
func (l *Logs) compareAll(ctx context.Context, state map[dems.City]position) (err error) {
	for _, log := range l.all() {
		if err == nil {
			err = l.compare(ctx, log, state[log.city])
		}
	}
	return err
}

// compare compares log with state, the position (the number of records and their running hash) that the replicated
// state has for it. It starts a repair if the log is too short or has different records.
func (l *Logs) compare(ctx context.Context, log *log, state position) error {
	w := log.writer
	log.replay = nil
	switch {
	case w == nil:
		// A repair is running, and may be fetching the records for an older state. resume compares the log when it is
		// done.
		log.restored = &state
		return nil
	case state.records > w.end.records:
		return l.startFetching(ctx, log, &state)
	case state == w.end.position:
		return nil
	}

	// The log doesn't end at state. Usually it is longer, because the node has restarted from a snapshot. Check that it
	// passes through state, so that the records which Raft replays from there can be compared with the rest.
	err := w.flush()
	lines := w.published.Load().scan(w.file, state.records)
	for err == nil && lines.records < state.records {
		_, err = lines.next()
	}
	switch {
	case err == nil && lines.position == state:
		log.replay = lines
		return nil
	case err != nil && !errors.Is(err, errGarbled):
		return err
	}

	if err := l.setAside(w, 0); err != nil {
		return err
	}
	return l.startFetching(ctx, log, &state)
}

// setAside renames a log that differs from the replicated state, so that people can examine it. The new file starts
// with the first keep bytes of the old one.
func (l *Logs) setAside(writer *writer, keep int64) error {
	l.config.Logger.Error("a city log differs from what the cluster recorded, so it is being moved aside and repaired",
		"path", writer.path, "records", writer.end.records)
	return writer.rebuild(keep)
}

// startFetching starts a goroutine that repairs log and appends the missing records, unless one is already running.
//
// wanted is the position that the log must have reached before the next record from Append. If the local repair yields
// that many records, no peer is asked. Afterwards, resume compares the log with wanted. If wanted is nil, the caller
// knows only that records are missing, and the peers are always asked.
func (l *Logs) startFetching(ctx context.Context, log *log, wanted *position) error {
	writer := log.writer
	if writer == nil {
		return nil
	}
	if err := writer.flush(); err != nil {
		return err
	}
	log.writer = nil
	log.replay = nil
	log.restored = wanted
	log.publishGap(false, false)
	l.config.Logger.Info("fetching missing city log records from the other nodes",
		"city", log.city, "path", log.path, "from", writer.end.records)
	l.group.Go(func() { l.fetched <- fetched{log, writer, l.fetch(ctx, writer, wanted)} })
	return nil
}

// resume takes back the writer of a log whose repair has finished, and appends the records that were held meanwhile.
func (l *Logs) resume(ctx context.Context, f fetched) error {
	restored, held := f.log.restored, f.log.held
	f.log.writer = f.writer
	f.log.restored = nil
	f.log.held = nil
	f.log.heldBytes = 0
	if f.err != nil {
		return f.err
	}
	l.config.Logger.Info("the missing city log records were fetched", "city", f.log.city, "records", f.writer.end.records)
	if restored != nil {
		if err := l.compare(ctx, f.log, *restored); err != nil {
			return err
		}
	}
	err := l.handle(ctx, message{records: held})
	if f.log.writer != nil { // otherwise another gap was found, and a new repair is running
		err = errors.Join(err, f.log.writer.flush())
		f.log.gap.Store(nil)
	}
	return err
}

// sync implements Sync on the goroutine of Run.
func (l *Logs) sync(ctx context.Context, state State) error {
	// The caller is about to keep a snapshot, after which Raft can no longer replay the records that a damaged file has
	// lost. So look for damage now.
	if err := l.inspect(ctx); err != nil {
		return err
	}

	var gap error
	for _, log := range l.all() {
		if records, _ := state.CityLog(log.city); log.writer == nil || log.writer.end.records < records {
			if err := l.startFetching(ctx, log, nil); err != nil {
				return err
			}
			gap = cmp.Or(gap, fmt.Errorf("%s: %w", log.path, ErrGap))
			continue
		}
		if err := log.writer.sync(); err != nil {
			return err
		}
	}
	return gap
}
