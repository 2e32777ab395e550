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
	"dems/internal/program/pace"
	"dems/node/internal/bugs"
	"dems/node/internal/resources"
)

const (
	// maxExports is how many exports a node keeps at the same time. Each holds a picture, which retains the old version
	// of everything that changes meanwhile.
	maxExports = 32
	// An export waits for the index in its request, so that all nodes export the same state. It uses the current state
	// instead if no entry arrives for exportQuiet, or after exportWait in total.
	exportQuiet = 100 * time.Millisecond
	exportWait  = time.Second
)

// exportWork identifies the encoding of an export in logs and problems.
const exportWork = "the export"

var errNoExport = errors.New("the export is not kept here")

// exports holds the exports that front ends have requested and are still reading. The zero value is ready to use.
type exports struct {
	mu   sync.Mutex
	kept map[uint64]*export // by ExportRequest.Ticket, a random ID that the front end chooses
}

// export is one picture of the events, which is encoded on demand as JSON lines. The lines are grouped into numbered
// parts of about cluster.ExportPartBytes.
type export struct {
	request  cluster.ExportRequest
	once     sync.Once
	taken    chan struct{} // closed when picture and topology are set
	picture  *fsm.Picture
	topology uint64 // the index of the topology when the picture was taken

	mu      sync.Mutex
	dropped bool
	number  uint64                // the number of the part that next will return
	next    func() ([]byte, bool) // from iter.Pull, like stop; nil until a part is requested
	stop    func()
}

// follow is called after each entry. It takes the picture of each export whose index machine has reached.
func (e *exports) follow(machine *fsm.Machine) {
	e.mu.Lock()
	defer e.mu.Unlock()

	for _, kept := range e.kept {
		if machine.Index() >= kept.request.Index {
			kept.take(machine)
		}
	}
}

// add registers an export for request. It fails if there are too many, or if the request's ID is in use.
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

// part returns the lines of the part with the given number. Parts can only be encoded in order, so it encodes and
// discards any that the caller skips, and fails for one that it has already passed.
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

// exportParts encodes lines as JSON, and yields them one part at a time. It does not reuse a slice that it has yielded.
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

// Export implements cluster.FeedSource.Export. The caller has checked that the node may serve reads. After sending the
// digests, Export blocks until ctx is done, so that the front end can fetch the parts with ExportPart.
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

	if sampling := SamplingOf(ctx); sampling == nil {
		s.awaitExport(ctx, kept)
	} else if err := s.MeetFor(ctx, sampling, kept.take); err != nil {
		return cluster.NewReplicaError(cluster.NotReady, err)
	}
	if err := s.describeExport(ctx, kept, send); err != nil {
		return err
	}

	<-ctx.Done()
	return cluster.NewReplicaError(cluster.NotReady, ctx.Err())
}

// beginExport registers an export, whose picture will be taken when the state reaches request.Index.
func (s *State) beginExport(request cluster.ExportRequest) (*export, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()

	history := s.machine.History()
	switch {
	case !history.HasBegun(): // this node is still replaying the entries before the first raise
		return nil, ErrNoHistory
	case s.machine.Index() >= request.Index:
		return nil, fmt.Errorf("index %d has passed", request.Index)
	}
	return s.exports.add(request)
}

// awaitExport returns once kept has its picture. If the requested index is not reached in time, awaitExport takes the
// picture of the current state.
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

// describeExport encodes all parts of kept, and sends the size and digest of each, which the front end compares between
// nodes. The last message has the position in the change feed that the export corresponds to.
func (s *State) describeExport(
	ctx context.Context, kept *export, send func(cluster.ExportProgress) error,
) error {
	if err := s.phase.Gone(); err != nil {
		return err
	}

	// WorkLong takes and releases the spare thread for each part. Holding it for the whole export avoids changing
	// GOMAXPROCS that often.
	defer resources.TakeSpareThread()()

	next, stop := iter.Pull(exportParts(kept.picture.Export(kept.request.City)))
	defer func() { stop() }()

	for pacer := pace.New(s.Applied); ; pacer.Pause() {
		var part cluster.ExportPart
		err := s.WorkLong(ctx, exportWork, func() {
			lines, _ := next()
			part = cluster.ExportPart{Bytes: uint64(len(lines)), Digest: cluster.DigestOf(lines)}
		})
		if errors.Is(err, bugs.ErrHang) {
			stop = func() {} // next is still running in the goroutine that hangs, so stop must not be called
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
