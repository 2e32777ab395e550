// Package drill breaks a cluster on purpose while clients use it, and reports what they saw.
//
// It owns the scenarios, the watch over the cluster, the consumer of its changes, and the verdict. Package traffic has
// the clients, package target the processes, and package linearizability the check of histories. A drill never breaks
// two things at once, and breaks nothing before the cluster is whole, which means that every node is a healthy voter
// and one of them leads. Every round repairs what it broke, however it ends.
//
// Run starts goroutines for the clients, the watch and the consumer, and waits for all of them.
package drill

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/drill/history"
	"dems/drill/report"
	"dems/drill/traffic"
)

const (
	warmUp        = time.Second     // how long clients work before anything is broken
	settleTimeout = 3 * time.Minute // for learning every outcome and reading the final state
	clearTimeout  = 3 * time.Minute // for removing the clients' events
	healTimeout   = time.Minute     // for undoing all failures
	maxFailed     = 3               // failed rounds in a row before the drill gives up
)

// load has the methods of traffic.Traffic that a drill uses.
type load interface {
	Run(ctx context.Context) error
	Settle(ctx context.Context) error
	Clear(ctx context.Context) error
	Findings() []report.Invariant
	Notes() []string
}

type drill struct {
	Config
	scenarios []scenario
	api       api
	prepare   func(ctx context.Context) (load, error)
	judge     func(ctx context.Context, operations []history.Operation) Judgement
	recorder  *history.Recorder
	random    *rand.Rand
	watch     *watch
	frontEnds []*client.Client // one for each endpoint, which it asks first
	feeds     []feed           // frontEnds, as the consumer uses them

	settingsAPI  settingsAPI
	settings     dems.Settings // as the drill found them
	limitChanges uint64        // so far

	load     load
	sale     *traffic.Sale                // the load, if it is a sale
	consumer *consumer                    // nil without feeds
	unfollow func()                       // stops the consumer
	removals map[cluster.NodeID]int       // within the last hour
	byHand   map[cluster.Incarnation]bool // replaced by hand, after a quarantine
	found    [invariantCount]report.Invariant
	report   report.Report
	failed   int // failed rounds in a row
}

// does tells Config.Doing what the drill does next.
func (d *drill) does(format string, arguments ...any) {
	if d.Doing != nil {
		d.Doing(fmt.Sprintf(format, arguments...))
	}
}

// Run runs a drill and returns its report, which it also keeps in the directory Config.Keep. When ctx ends, no further
// round begins: the drill repairs what it broke, lets the clients finish and reports. Without a report, the error says
// why the drill did not begin. With one, it says which files could not be written.
func Run(ctx context.Context, config Config) (*report.Report, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	config = config.withDefaults()
	connection := client.Config{
		Endpoints: config.Endpoints, Token: config.Token, Timeout: config.Timeout, RootCAs: config.RootCAs,
	}

	front, err := client.New(connection)
	if err != nil {
		return nil, err
	}
	defer front.Close()

	frontEnds, closeAll, err := connectEach(connection)
	if err != nil {
		return nil, err
	}
	defer closeAll()

	d := newDrill(config, front)
	d.frontEnds = frontEnds
	for _, one := range frontEnds {
		d.feeds = append(d.feeds, one)
	}
	return d.run(ctx)
}

func newDrill(config Config, front *client.Client) *drill {
	d := &drill{
		Config: config, scenarios: chosen(config.Scenario), api: front, judge: Judge, recorder: history.NewRecorder(),
		random: rand.New(rand.NewPCG(config.Seed, 1)), removals: make(map[cluster.NodeID]int),
		byHand: make(map[cluster.Incarnation]bool), found: invariants, settingsAPI: front,
	}
	d.prepare = func(ctx context.Context) (load, error) {
		clients := traffic.Config{
			API: front, Recorder: d.recorder, Clients: config.Clients, Rate: config.Rate, Seed: config.Seed,
		}
		if config.Scenario == OnSale {
			return d.prepareSale(ctx, clients)
		}
		return traffic.Prepare(ctx, clients)
	}
	d.watch = newWatch(front, d.recorder.Elapsed)
	return d
}

func (d *drill) run(ctx context.Context) (*report.Report, error) {
	if err := d.check(ctx); err != nil {
		return nil, err
	}
	if err := d.readSettings(ctx); err != nil {
		return nil, err
	}
	var err error
	if d.load, err = d.prepare(ctx); err != nil {
		return nil, err
	}
	files, err := newFolder(d.Keep)
	if err != nil {
		return nil, err
	}
	d.unfollow, err = d.follow(ctx)
	if err != nil {
		return nil, err
	}
	d.describe()
	watching, stop := context.WithCancel(context.WithoutCancel(ctx))
	var aside sync.WaitGroup
	aside.Go(func() { d.watch.run(watching) })
	d.drive(ctx)
	d.settle(ctx)
	stop()
	aside.Wait()
	operations := d.recorder.Operations()
	err = files.history(operations) // before judging, which takes a while
	ctx = context.WithoutCancel(ctx)
	judged := d.judge(ctx, operations)
	d.conclude(operations, judged)
	err = errors.Join(err, files.violations(ctx, judged.Violations))
	d.report.Kept = files.names
	return &d.report, errors.Join(err, files.report(&d.report))
}

func (d *drill) describe() {
	d.report = report.Report{
		Version: d.Version, Scenario: d.Scenario, Seed: d.Seed, Command: d.Command, Cluster: d.Target.Description(),
		Began: d.recorder.Began().UTC(),
	}
	for _, id := range d.Target.Nodes() {
		d.report.Nodes = append(d.report.Nodes, string(id))
	}
}

// drive runs the clients and the rounds, and repairs everything at the end.
func (d *drill) drive(ctx context.Context) {
	working, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	rounds, end := context.WithCancelCause(ctx)
	defer end(nil)
	var clients sync.WaitGroup
	clients.Go(func() {
		err := d.load.Run(working)
		if err == nil {
			err = errors.New("the clients stopped unexpectedly")
		}
		end(err)
	})
	d.does("warming up")
	err := inOrder(rounds, pause(warmUp), d.awaitAnswers, d.awaitWhole, d.rounds, d.awaitSoldOut)
	switch {
	case ctx.Err() != nil:
		d.note("The drill was interrupted. Rounds started: %d.", len(d.report.Rounds))
	case errors.Is(err, traffic.ErrFull) && d.Duration > 0:
		d.note("The rounds ended early: %v.", err)
	case err != nil:
		d.found[notDone].Break("the rounds ended early: %v", err)
	}
	if err := d.heal(ctx); err != nil {
		d.found[notDone].Break("some faults could not be undone, so check the cluster: %v", err)
	}
	stop()
	d.does("waiting for the last responses")
	clients.Wait()
}

// rounds does rounds of each scenario in turn, until there were enough or the time is over.
func (d *drill) rounds(ctx context.Context) error {
	begun := d.recorder.Elapsed()
	for number := 1; d.Rounds == 0 || number <= d.Rounds; number++ {
		for _, s := range d.scenarios {
			if d.Duration > 0 && d.recorder.Elapsed()-begun >= d.Duration {
				return nil
			}
			if err := d.round(ctx, s, number); err != nil {
				return err
			}
		}
	}
	return nil
}

// round does one round. After an error no other round can follow.
func (d *drill) round(ctx context.Context, s scenario, number int) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if d.ChangeLimit {
		d.changeLimit(ctx)
		if err := d.awaitWhole(ctx); err != nil { // the round must know the leader, which may have changed meanwhile
			return err
		}
	}

	r := &round{drill: d, Round: report.Round{Scenario: s.name, Number: number}}
	err := s.run(ctx, r)
	if err == nil {
		d.failed = 0
	} else {
		err = d.recover(ctx, r, err)
	}
	if r.What == "" { // nothing was broken
		return err
	}
	if err == nil {
		r.EndedAt = d.recorder.Elapsed().Seconds()
	}
	elected, ok := d.watch.incident(cluster.LeaderChangeIncident, cluster.Incarnation{}, r.since)
	if ok && r.Node != "" {
		r.ElectMS = report.Milliseconds(elected.at - r.failedAt(ctx, elected.at))
	}
	d.report.Rounds = append(d.report.Rounds, r.Round)
	if d.Round != nil {
		d.Round(r.Round)
	}
	return err
}

// recover repairs everything after a round that failed, and waits until the cluster is whole. After
// an error no other round can follow.
func (d *drill) recover(ctx context.Context, r *round, err error) error {
	d.does("undoing the faults")
	err = errors.Join(err, d.heal(ctx))
	r.healed()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	broken := notDone
	if late, ok := errors.AsType[*lateError](err); ok {
		broken = late.of
	}
	d.found[broken].Break("%s, round %d: %v", r.Scenario, r.Number, err)
	d.failed++
	if d.failed == maxFailed {
		return fmt.Errorf("%d rounds in a row failed, the last one with: %w", maxFailed, err)
	}
	d.does("waiting until every node is healthy again")
	return d.awaitWhole(ctx)
}

func (d *drill) heal(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), healTimeout)
	defer cancel()
	return errors.Join(d.Target.Heal(ctx), d.endFaults(ctx))
}

// settle waits until clients know the outcome of every operation and all nodes have the same state,
// puts the settings back and removes the events.
func (d *drill) settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleTimeout+clearTimeout)
	defer cancel()
	settling, cancelSettling := context.WithTimeout(ctx, settleTimeout)
	defer cancelSettling()
	d.does("checking the outcome of every operation")
	if err := d.load.Settle(settling); err != nil {
		d.found[notDone].Break("clients could not learn every outcome: %v", err)
	}
	d.does("comparing the states of all nodes")
	if err := d.awaitWhole(ctx); err != nil { // meanwhile, the watch compares the nodes' digests
		d.found[differingStates].Break("at the end: %v", err)
	}
	d.unfollow()
	if d.consumer != nil {
		d.does("comparing the change feed with the data")
		if err := d.consumer.compare(ctx); err != nil {
			d.found[notDone].Break("the change feed could not be compared with the data: %v", err)
		}
	}
	if err := d.watch.readIncidents(ctx); err != nil {
		d.found[notDone].Break("the last incidents could not be read: %v", err)
	}
	d.report.Seconds = d.recorder.Elapsed().Seconds()
	d.restoreLimit(ctx)
	d.does("removing the events")
	if err := d.load.Clear(ctx); err != nil {
		d.note("Some of the drill's events could not be removed: %v", err)
	}
}

func (d *drill) note(format string, arguments ...any) {
	d.report.Notes = append(d.report.Notes, fmt.Sprintf(format, arguments...))
}
