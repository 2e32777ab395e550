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

// Run writes the logs until ctx ends. It then writes what is queued, makes everything durable, and
// closes the files. It returns early if a write fails. Later records are lost then, so the node
// must stop.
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
		l.start = l.positions(l.config.State) // no record follows
	}
}

// keep writes the logs in their present folder, until ctx ends or they are to be archived. It closes them.
func (l *Logs) runInDir(ctx context.Context) (err error) {
	working, stop := context.WithCancel(context.Background())
	l.group.Go(func() { l.verify(working) })
	defer func() {
		stop()
		l.group.Wait()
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
		l.moved.Store(true) // not before the gaps show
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

	if err := l.inspect(working); err != nil { // a file that was deleted is lost once it is closed
		return err
	}
	return l.each((*writer).sync)
}

// serve handles messages until ctx ends. The goroutines that it starts end with working.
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

// record takes one ordered record.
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

// confirm compares a record that Raft replays with the log. If they differ, the log is written anew
// from there.
func (l *Logs) checkReplayed(ctx context.Context, log *log, record fsm.Record) error {
	replay := log.replay
	if replay == nil || record.Number != replay.records {
		return nil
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
	if err := l.compare(ctx, log, confirmed.position); err != nil { // what was kept may be damaged, too
		return err
	}
	return l.record(ctx, record)
}

// compareAll compares the logs with the replicated state after a snapshot was installed.
func (l *Logs) compareAll(ctx context.Context, state map[dems.City]position) (err error) {
	for _, log := range l.all() {
		if err == nil {
			err = l.compare(ctx, log, state[log.city])
		}
	}
	return err
}

// compare compares a log with the replicated state. While records are being fetched, it leaves that
// to resume: they may lead to an older state.
func (l *Logs) compare(ctx context.Context, log *log, state position) error {
	w := log.writer
	log.replay = nil
	switch {
	case w == nil:
		log.restored = &state
		return nil
	case state.records > w.end.records:
		return l.startFetching(ctx, log, &state)
	case state == w.end.position:
		return nil
	}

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

// setAside renames a log for people to examine, and begins it anew with its first bytes.
func (l *Logs) setAside(writer *writer, keep int64) error {
	l.config.Logger.Error("a city log differs from what the cluster recorded, so it is being moved aside and repaired",
		"path", writer.path, "records", writer.end.records)
	return writer.rebuild(keep)
}

// startFetching starts the goroutine that appends what is missing after the end of a log, unless it
// runs. Wanted is the position from which records are held, nil if it is not known.
func (l *Logs) startFetching(ctx context.Context, log *log, wanted *position) error {
	writer := log.writer
	if writer == nil {
		return nil
	}
	if err := writer.flush(); err != nil {
		return err
	}
	log.writer, log.replay, log.restored = nil, nil, wanted
	log.publishGap(false, false)
	l.config.Logger.Info("fetching missing city log records from the other nodes",
		"city", log.city, "path", log.path, "from", writer.end.records)
	l.group.Go(func() { l.fetched <- fetched{log, writer, l.fetch(ctx, writer, wanted)} })
	return nil
}

// resume goes on with a log after what was missing has been appended.
func (l *Logs) resume(ctx context.Context, f fetched) error {
	restored, held := f.log.restored, f.log.held
	f.log.writer, f.log.restored, f.log.held, f.log.heldBytes = f.writer, nil, nil, 0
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
	if f.log.writer != nil {
		err = errors.Join(err, f.log.writer.flush())
		f.log.gap.Store(nil)
	}
	return err
}

// sync makes the logs durable. They must be complete up to a state.
func (l *Logs) sync(ctx context.Context, state State) error {
	// After a snapshot, Raft no longer has the records that a damaged file has lost.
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
