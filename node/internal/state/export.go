package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/internal/program/pace"
	"dems/node/internal/bugs"
	"dems/node/internal/resources"
)

const (
	// maxExports is how many exports a node keeps at once. Each keeps a copy of what changes meanwhile.
	maxExports = 32
	// exportQuiet is how long no entry has to come until an export gives up waiting for its index.
	exportQuiet = 100 * time.Millisecond
	// exportWait is how long it waits for its index at most.
	exportWait = time.Second
)

// exportWork names the making of a part in logs and problems.
const exportWork = "the export"

var errNoExport = errors.New("the export is not kept here")

// exports are those that front ends have asked for. The zero value is ready to use.
type exports struct {
	mu   sync.Mutex
	kept map[uint64]*export // by ticket
}

// export is the events of one picture, as lines.
type export struct {
	request  cluster.ExportRequest
	once     sync.Once
	taken    chan struct{} // closed when picture and topology are set
	picture  *fsm.Picture
	topology uint64 // its index then

	mu      sync.Mutex
	dropped bool
	number  uint64                // of the part that next returns
	next    func() ([]byte, bool) // nil: no part was asked for yet
	stop    func()
}

// follow gives a picture to the exports that wait for the entry that was just applied.
func (e *exports) follow(machine *fsm.Machine) {
	e.mu.Lock()
	defer e.mu.Unlock()

	for _, kept := range e.kept {
		if machine.Index() >= kept.request.Index {
			kept.take(machine)
		}
	}
}

// add begins to keep an export.
func (e *exports) add(request cluster.ExportRequest) (*export, error) {
	e.mu.Lock()
	defer e.mu.Unlock()

	if len(e.kept) >= maxExports || e.kept[request.Ticket] != nil {
		return nil, cluster.ErrBusy
	}
	if e.kept == nil {
		e.kept = map[uint64]*export{}
	}

	added := &export{request: request, taken: make(chan struct{})}
	e.kept[request.Ticket] = added
	return added, nil
}

func (e *exports) find(ticket uint64) *export {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.kept[ticket]
}

func (e *exports) remove(kept *export) {
	e.mu.Lock()
	delete(e.kept, kept.request.Ticket)
	e.mu.Unlock()

	kept.drop()
}

// take takes the picture, unless the export has one. The caller holds the lock of the state.
func (e *export) take(machine *fsm.Machine) {
	e.once.Do(func() {
		e.picture = machine.Picture()
		e.topology = machine.Topology().Index
		close(e.taken)
	})
}

func (e *export) drop() {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.dropped = true
	if e.next != nil {
		e.stop()
	}
}

// part returns the lines of a part. It makes all parts before it that it has not made yet.
func (e *export) part(ctx context.Context, number uint64) ([]byte, error) {
	e.mu.Lock()
	defer e.mu.Unlock()

	if e.dropped || number < e.number {
		return nil, errNoExport
	}
	if e.next == nil {
		e.next, e.stop = iter.Pull(exportParts(e.picture.Export(e.request.City)))
	}

	for ctx.Err() == nil {
		lines, found := e.next()
		if !found {
			return nil, fmt.Errorf("the export has %d parts", e.number)
		}

		e.number++
		if e.number > number {
			return lines, nil
		}
	}
	return nil, ctx.Err()
}

// exportParts yields lines as JSON, a part at a time. Each part has memory of its own.
func exportParts(lines iter.Seq[dems.ExportLine]) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var part []byte
		for line := range lines {
			part = append(line.AppendJSON(part), '\n')
			if len(part) < cluster.ExportPartBytes {
				continue
			}

			if !yield(part) {
				return
			}
			part = make([]byte, 0, cap(part))
		}

		if len(part) > 0 {
			yield(part)
		}
	}
}

// Export is cluster.FeedSource.Export for a node that may answer.
func (s *State) Export(
	ctx context.Context, request cluster.ExportRequest, send func(cluster.ExportProgress) error,
) error {
	if err := s.WaitToAnswer(ctx, request.MinIndex); err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.phase.Work, cancel)()

	kept, err := s.beginExport(request)
	if err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	defer s.exports.remove(kept)

	s.awaitExport(ctx, kept)
	if err := s.describeExport(ctx, kept, send); err != nil {
		return err
	}

	<-ctx.Done()
	return cluster.NewReplicaError(cluster.NotReady, ctx.Err())
}

// beginExport has an export wait for its index.
func (s *State) beginExport(request cluster.ExportRequest) (*export, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()

	switch {
	case !feature.Has(s.machine.Level(), feature.History):
		return nil, ErrNoHistory
	case s.machine.Index() >= request.Index:
		return nil, fmt.Errorf("index %d has passed", request.Index)
	}
	return s.exports.add(request)
}

// awaitExport returns when an export has its picture. If its index does not come, that is the present state.
func (s *State) awaitExport(ctx context.Context, kept *export) {
	for range exportWait / exportQuiet {
		before := s.applied.get()
		select {
		case <-kept.taken:
			return
		case <-ctx.Done():
		case <-time.After(exportQuiet):
		}

		if s.applied.get() == before {
			break
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	kept.take(s.machine)
}

// describeExport sends the digest of each part, and then the position.
func (s *State) describeExport(
	ctx context.Context, kept *export, send func(cluster.ExportProgress) error,
) error {
	if err := s.phase.Gone(); err != nil {
		return err
	}

	defer resources.TakeSpareThread()() // so that not each part changes the number of threads

	next, stop := iter.Pull(exportParts(kept.picture.Export(kept.request.City)))
	defer func() { stop() }()

	for pacer := pace.New(s.Applied); ; pacer.Pause() {
		var part cluster.ExportPart
		err := s.WorkLong(ctx, exportWork, func() {
			lines, _ := next()
			part = cluster.ExportPart{Bytes: uint64(len(lines)), Digest: cluster.DigestOf(lines)}
		})
		if errors.Is(err, bugs.ErrHang) {
			stop = func() {} // an iterator that runs must not be stopped
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return cluster.NewReplicaError(cluster.NotReady, err)
		}

		if part.Bytes == 0 {
			break
		}
		if err := send(cluster.ExportProgress{Part: part}); err != nil {
			return err
		}
	}

	return send(cluster.ExportProgress{
		Done: true, Witness: s.Witness(kept.topology), Position: kept.picture.LastChange(),
	})
}

// ExportPart implements cluster.FeedSource.
func (s *State) ExportPart(ctx context.Context, ticket, number uint64) ([]byte, error) {
	kept := s.exports.find(ticket)
	if kept == nil {
		return nil, cluster.NewReplicaError(cluster.NotReady, errNoExport)
	}

	select {
	case <-kept.taken:
	default:
		return nil, cluster.NewReplicaError(cluster.NotReady, errNoExport)
	}

	var lines []byte
	var failure error
	err := s.WorkLong(ctx, exportWork, func() { lines, failure = kept.part(ctx, number) })
	if err == nil {
		err = failure
	}
	if err != nil {
		return nil, cluster.NewReplicaError(cluster.NotReady, err)
	}
	return lines, nil
}
