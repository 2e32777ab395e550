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
	// queueLimit is how many messages wait for the writing goroutine, each with the records of at
	// most a few entries. At the limit Append waits, and with it the state machine.
	queueLimit = 256
	// heldBytes is how many bytes of records are held back for one city while its log has a gap.
	heldBytes = 16 << 20
)

var (
	// ErrGap means that records are still being fetched from peers.
	ErrGap = errors.New("city log history is still being fetched from peers")
	// errStopped means that Run has ended.
	errStopped = errors.New("city logs are closed")
	// ErrAbandoned as the cause of Run's context makes Run end as a crash would: nothing is written
	// any more.
	ErrAbandoned = errors.New("city logs are abandoned")
)

// Config says where the logs are and what they are compared with.
type Config struct {
	Dir    string      // made if it is not there
	Cities dems.Cities // of the state when the logs are opened; Add adds others
	// State is the replicated state. Its method is called concurrently with everything.
	State   State
	Sources []Source // the peers
	// Directory replaces Sources, unless it is nil.
	Directory cluster.Directory
	Logger    *slog.Logger
	// Archive is where Archive puts the ordered records. Records of reads stay in Dir.
	Archive string
	// Archived says that the ordered records belong into Archive already. Open moves those that are not.
	Archived bool
	// Postponed reports whether missing records are not to be fetched yet. Nil: never.
	Postponed func() bool
	// IsDiskLow reports whether the records of reads have to be dropped. Nil: never.
	IsDiskLow func() bool
}

// State is the replicated state, which knows what the city logs have to hold.
type State interface {
	// CityLog returns how many ordered records a city's log has, and the chain digest over them.
	CityLog(dems.City) (records uint64, chain cluster.Digest)
}

// Logs are the city logs of one node.
type Logs struct {
	config         Config
	logs           atomic.Pointer[[]*log] // only Archive takes logs out
	pendingArchive *archiveRequest        // that has ended the writing; only Run uses it
	start          map[dems.City]position // of the state when the logs were opened
	queue          chan message
	fetched        chan fetched
	reads          chan []Read
	verifyDue      wait.Signal    // for verify
	done           chan struct{}  // closed when Run has ended
	group          sync.WaitGroup // the goroutines that Run starts
	heldLimit      int            // heldBytes
	archived       bool           // the ordered records are in Config.Archive; only Open and Run use it
	moved          atomic.Bool    // they were compared with the state there, too
}

// message is records to append, the state of a snapshot that was installed, or a request to make
// records durable, to add cities or to archive.
type message struct {
	records  []fsm.Record
	restored map[dems.City]position
	sync     *syncRequest
	add      *addRequest
	archive  *archiveRequest
}

type syncRequest struct {
	state State
	reply chan error // holds one
}

// fetched brings back the writer of a log. It says that the missing records have been appended, or
// why not.
type fetched struct {
	log    *log
	writer *writer
	err    error
}

// Open opens the logs and cuts off lines that a crash left torn. Run compares the logs with the
// state as it is now; the records of later entries have to come from Append. Close or Run closes
// the files.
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

// Close closes logs that never ran.
func (l *Logs) Close() error { return l.each((*writer).close) }

// each calls do for every log that is not being fetched, and joins the errors.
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
		_ = send(context.Background(), l, l.queue, message{records: records}) // after the end nobody needs them
	}
}

// Restored says that a snapshot's state has replaced the state. It must be called by the goroutine
// that appends.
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

// Sync makes every record durable that the state counts. It returns ErrGap while some are missing;
// the other logs are durable then.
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

// send hands something to a goroutine of Run.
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
