package citylog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/wait"
)

const (
	// queueLimit is how many messages can wait for the goroutine of Run, each with the records of at most a few
	// entries. At the limit, Append blocks, and so does the state machine that calls it.
	queueLimit = 256
	// heldBytes is how many bytes of records are held back for one city while its log has a gap.
	heldBytes = 16 << 20
)

var (
	// ErrGap means that records are still being fetched from peers.
	ErrGap = errors.New("city log history is still being fetched from peers")
	// errStopped means that Run has ended.
	errStopped = errors.New("city logs are closed")
	// ErrAbandoned, as the cause with which Run's context is cancelled, makes Run return as if the process had crashed:
	// it writes and syncs nothing more.
	ErrAbandoned = errors.New("city logs are abandoned")
)

// Config specifies where the logs are and what they are compared with.
type Config struct {
	Dir    string      // created if it is missing
	Cities dems.Cities // the cities whose logs Open opens; Add opens others
	// State is the current replicated state. It must be safe for concurrent use.
	State   State
	Sources []Source // the peers; used only if Directory is nil
	// Directory provides the current peers.
	Directory cluster.Directory
	Logger    *slog.Logger
	// Archive is the directory to which Logs.Archive moves the ordered records. Records of reads stay in Dir.
	Archive string
	// Archived says that the feature level has already been raised, so the ordered records belong in Archive. Open
	// moves any that are still in Dir.
	Archived bool
	// Postponed reports whether fetching missing records has to wait, because the state may be about to drop them. It
	// may be nil.
	Postponed func() bool
	// IsDiskLow reports whether the disk is nearly full, in which case records of reads are dropped. It may be nil.
	IsDiskLow func() bool
}

// State is the replicated state, which knows what the city logs have to hold.
type State interface {
	// CityLog returns how many ordered records a city's log has, and their running hash, the chain digest.
	CityLog(dems.City) (records uint64, chain cluster.Digest)
}

// Logs are the city logs of one node. They hold two kinds of record. Ordered records describe writes: they come from
// the Raft log, and are the same on every node. Records of reads are this node's own.
type Logs struct {
	config         Config
	logs           atomic.Pointer[[]*log] // replaced as a whole; only archiving removes logs from it
	pendingArchive *archiveRequest        // the request that has made runInDir return; only Run uses it
	start          map[dems.City]position // where runInDir starts each log, according to the state
	queue          chan message           // the work for the goroutine of Run
	fetched        chan fetched           // the results of the goroutines that repair logs
	reads          chan []Read            // the work for writeReads
	verifyDue      wait.Signal            // wakes verify
	done           chan struct{}          // closed when Run returns
	group          sync.WaitGroup         // the goroutines that verify and repair logs
	heldLimit      int                    // the constant heldBytes, unless a test lowers it
	archived       bool                   // the ordered records are in Config.Archive; only Open and Run use it
	moved          atomic.Bool            // like archived, but set only once the logs there were compared with the state
}

// message is one piece of work for the goroutine of Run. Only one of its fields is set.
type message struct {
	records  []fsm.Record           // from Append
	restored map[dems.City]position // from Restored: the positions in the installed snapshot
	sync     *syncRequest
	add      *addRequest
	archive  *archiveRequest
}

type syncRequest struct {
	state State
	reply chan error // buffered, so that Run never waits for the caller
}

// fetched is the result of a goroutine that has repaired a log. It returns the log's writer to the goroutine of Run.
type fetched struct {
	log    *log
	writer *writer
	err    error
}

// Open opens the logs, and removes any torn lines that a crash has left. It notes the positions that config.State has
// now. Run compares the logs with them, and expects all later records to come from Append. The caller must call either
// Run or Close.
func Open(config Config) (*Logs, error) {
	l := &Logs{
		config: config, queue: make(chan message, queueLimit), fetched: make(chan fetched, dems.MaxCities),
		reads: make(chan []Read, queueLimit), done: make(chan struct{}), heldLimit: heldBytes, verifyDue: wait.NewSignal(),
	}
	l.logs.Store(new([]*log))
	if config.Archived {
		if err := l.finishMove(); err != nil {
			return nil, fmt.Errorf("city logs: %w", err)
		}
	}
	if err := l.open(config.Cities); err != nil {
		return nil, errors.Join(fmt.Errorf("city logs: %w", err), l.Close())
	}
	l.start = l.positions(config.State)
	return l, nil
}

// Close closes the files. Callers need it only if they never call Run.
func (l *Logs) Close() error { return l.each((*writer).close) }

// each calls do with the writer of every log that is not being repaired, and joins the errors.
func (l *Logs) each(do func(*writer) error) (err error) {
	for _, log := range l.all() {
		if log.writer != nil {
			err = errors.Join(err, do(log.writer))
		}
	}
	return err
}

// Size returns how many bytes of a city's log have been written.
func (l *Logs) Size(city dems.City) int64 {
	log := l.find(city)
	if log == nil {
		return 0
	}
	return log.published.Load().end.offset
}

// Append adds ordered records in the order in which they were applied. It skips records that a log
// already has, and waits while the queue is full. It must be called by one goroutine. The records
// must not be changed afterwards.
func (l *Logs) Append(records []fsm.Record) {
	if len(records) > 0 {
		_ = send(context.Background(), l, l.queue, message{records: records}) // fails only if Run has returned
	}
}

// Restored tells the logs that a Raft snapshot was installed, and that state is the result. Records that the snapshot
// has skipped are then fetched. It must be called by the goroutine that calls Append.
func (l *Logs) Restored(state State) {
	_ = send(context.Background(), l, l.queue, message{restored: l.positions(state)})
}

func (l *Logs) positions(state State) map[dems.City]position {
	all := make(map[dems.City]position)
	for _, log := range l.all() {
		records, chain := state.CityLog(log.city)
		all[log.city] = position{records, chain}
	}
	return all
}

// Sync makes the logs durable, with at least the records that state counts. If a log lacks some of them, Sync returns
// ErrGap, but still syncs the other logs.
func (l *Logs) Sync(ctx context.Context, state State) error {
	request := &syncRequest{state: state, reply: make(chan error, 1)}
	if err := send(ctx, l, l.queue, message{sync: request}); err != nil {
		return err
	}
	select {
	case err := <-request.reply:
		return err
	case <-l.done:
		return errStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}

// send puts a value on a channel that a goroutine of Run reads. It fails if Run has returned or ctx ends.
func send[T any](ctx context.Context, l *Logs, to chan<- T, what T) error {
	select {
	case <-l.done:
		return errStopped
	default:
	}
	select {
	case to <- what:
		return nil
	case <-l.done:
		return errStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}
