// Package load puts front ends under load and measures them.
//
// It creates events of its own, does operations on them over a fixed number of persistent connections, and removes the
// events. A rejection never counts as a success, and no request is retried, because retries would hide the failures
// that are to be counted. Run starts a goroutine for each connection and one for the progress, and waits for all of
// them.
package load

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"dems"
	"dems/client"
	"dems/drill/traffic"
	"dems/internal/wait"
)

// Mix says which operations make up the load.
type Mix string

const (
	Book  Mix = "book"  // bookings; where every customer has booked an event, cancellations, and so on in turns
	Read  Mix = "read"  // schedules and single events, half and half
	Mixed Mix = "mixed" // half of each
	// Orders is like Book, but each order has two seats at each of two events.
	Orders Mix = "orders"
	// Sale is orders of four seats of one event, two in each of its categories, each by the next customer of any
	// city. Nothing is cancelled, so an event is full after 250,000 orders. It needs OwnIDs.
	Sale Mix = "sale"
)

// IDs says which kind of ID the events and customers of a load have.
type IDs string

const (
	ShortIDs IDs = "short" // as in TORC0001; also the meaning of ""
	OwnIDs   IDs = "own"   // as in TORC:bench-1
)

// Tokens returns a user's bearer token, as client.Config has it.
type Tokens = func(dems.UserID) (string, error)

// Config is the configuration of a load. Begin with Defaults.
type Config struct {
	Endpoints   []string      // URLs of front ends; the connections are spread over them
	Token       Tokens        // of everybody who takes part; nil where authentication is off
	Connections int           // each with one request at a time
	Duration    time.Duration // without the warm-up
	Operations  uint64        // stop after this many, not counting the warm-up; 0: no limit
	Warmup      time.Duration // how long operations are done before any is counted
	// Rate is how many operations begin in a second on all connections together. An operation that begins late, because
	// all connections wait, is measured from when it was due. 0: each connection continues as soon as it has its
	// response.
	Rate   float64
	Mix    Mix
	Events int
	// Customers is how many customers of each city take part. With few, bookings and cancellations of one customer may
	// overtake each other and are then rejected.
	Customers int
	Keep      bool           // the events are not removed afterwards
	Timeout   time.Duration  // for a response
	Seed      uint64         // decides which dates, events and customers are taken; 0: a random one
	Progress  func(Progress) // called every second; may be nil
	RootCAs   *x509.CertPool // the CAs of the front ends' certificates; nil: those of the system

	// Batch has each connection send its operations as one stream, as a manager and with keys, without waiting for
	// responses. Unlike a single request, a stream that breaks is sent again.
	Batch bool
	IDs   IDs
	Shop  bool // one shop sends all operations, also those of streams
	// Places gives the events of a Sale a hall of 100,000 numbered seats, and each order the best available ones.
	Places bool
}

// Defaults is the default configuration. The caller has to add Endpoints.
var Defaults = Config{
	Connections: 64, Duration: 10 * time.Second, Warmup: time.Second, Mix: Book, Events: 1000, Customers: 1000,
	Timeout: 10 * time.Second, IDs: ShortIDs,
}

// Progress counts the operations so far, warm-up included.
type Progress struct {
	Elapsed    time.Duration
	Operations uint64 // that succeeded
	Second     uint64 // of these, in the last second
	Refusals   uint64
	Failures   uint64
}

const (
	maxCustomers    = 10_000 // four digits
	maxOwnCustomers = 100_000_000
	maxConnections  = 16_384 // a machine's file descriptors
	maxEvents       = 100_000
	removalTimeout  = time.Minute     // of one event, which may have the bookings of all customers
	clearTimeout    = 5 * time.Minute // of all events
)

func (c Config) Validate() error {
	customers := maxCustomers
	if c.IDs == OwnIDs {
		customers = maxOwnCustomers
	}

	for _, rule := range []struct {
		holds bool
		text  string
	}{
		{c.Connections >= 1 && c.Connections <= maxConnections, fmt.Sprintf("connections: 1 to %d", maxConnections)},
		{c.Events >= 1 && c.Events <= maxEvents, fmt.Sprintf("events: 1 to %d", maxEvents)},
		{c.IDs == "" || c.IDs == ShortIDs || c.IDs == OwnIDs, "ids: short or own"},
		{c.Customers >= 1 && c.Customers <= customers,
			fmt.Sprintf("customers: 1 to %d, with own IDs to %d", maxCustomers, maxOwnCustomers)},
		{c.Duration > 0 && c.Warmup >= 0, "duration: above zero; warmup: not below"},
		{c.Rate >= 0 && c.Rate <= 1e6, "rate: 0 to 1000000 a second"},
		{c.Mix == Book || c.Mix == Read || c.Mix == Mixed || c.Mix == Orders || c.Mix == Sale,
			"mix: book, read, mixed, orders or sale"},
		{c.Mix != Sale || c.IDs == OwnIDs, "ids: own, because a sale has more customers than there are short IDs"},
		{!c.Places || c.Mix == Sale, "places: only with the mix sale"},
		{c.Mix != Orders || c.Events%2 == 0, "events: an even number, because each order is for a pair of them"},
	} {
		if !rule.holds {
			return errors.New("load: " + rule.text)
		}
	}
	return nil
}

func (c Config) connect(timeout time.Duration) (*client.Client, error) {
	return client.New(client.Config{Endpoints: c.Endpoints, Token: c.Token, Timeout: timeout, RootCAs: c.RootCAs})
}

type load struct {
	Config
	*stage
	*results
	begin   time.Time
	counted time.Time     // operations that begin from then on count
	end     time.Time     // no operation starts after this
	issued  atomic.Uint64 // operations scheduled so far; used only with Config.Rate
	begun   atomic.Uint64 // operations since the warm-up; used only with Config.Operations
}

// Run creates events, puts the front ends under load, removes the events and returns a report. When ctx ends, the load
// does, and the report is about what was done until then. The report is nil if there was no load; the error may be
// about events that could not be read or removed.
func Run(ctx context.Context, config Config) (*Report, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	config.Seed = cmp.Or(config.Seed, traffic.NewSeed())
	l := &load{Config: config, results: newResults()}
	api, err := config.connect(config.Timeout)
	if err != nil {
		return nil, err
	}
	defer api.Close()
	remover, err := config.connect(removalTimeout)
	if err != nil {
		return nil, err
	}
	defer remover.Close()
	var report *Report
	if l.stage, err = prepare(ctx, l.Config, api); err == nil {
		report = l.run(ctx)
		if config.Mix == Sale && !report.Interrupted {
			report.Sold, err = l.sold(ctx, api)
		}
	}
	if config.Keep {
		return report, err
	}
	clearing, cancel := context.WithTimeout(context.WithoutCancel(ctx), clearTimeout)
	defer cancel()
	return report, errors.Join(err, l.clear(clearing, remover))
}

func (l *load) run(ctx context.Context) *Report {
	l.begin = time.Now()
	l.counted = l.begin.Add(l.Warmup)
	l.end = l.counted.Add(l.Duration)
	cpu := cpuTime()
	telling, stop := context.WithCancel(ctx)
	var running, aside sync.WaitGroup
	for number := range l.Connections {
		if l.Batch {
			running.Go(func() { l.stream(ctx, number) })
		} else {
			running.Go(func() { newWorker(l, number).run(ctx) })
		}
	}
	if l.Progress != nil {
		aside.Go(func() { l.tell(telling) })
	}
	running.Wait()
	stop()
	aside.Wait()
	report := l.report(cpuTime() - cpu)
	report.Interrupted = ctx.Err() != nil
	return report
}

// tell calls Config.Progress every second until ctx ends.
func (l *load) tell(ctx context.Context) {
	var before uint64
	for wait.For(ctx, time.Second) {
		progress := l.progress()
		progress.Elapsed, progress.Second = time.Since(l.begin), progress.Operations-before
		before = progress.Operations
		l.Progress(progress)
	}
}

// cpuTime returns the processor time that this process has used, 0 if that is not known.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
