// Package simulation runs whole clusters from seeds: the nodes and front ends that ship, with their
// consensus, storage and transport, on a network in memory and in the time of a testing/synctest
// bubble. A run begins with a new cluster, or with old data that the cluster raises to the floor
// (old_data.go). Then nodes crash, are cut off and become wrong, and leaders change. Meanwhile an
// operator adds, moves and removes nodes, and adds and renames cities. After the
// last fault the cluster has RecoveryTime to become healthy again. Then an operator may aim commands
// at the wrong nodes, and disks may turn slow. The leader then mistreats some writes, or is falsely accused of that
// (deposals.go), and the cluster may have one of the mishaps in mishaps.go. Last, a node is killed while all are called
// healthy.
//
// Beside plain clients, the users of a box office hold seats, wait for them, send streams and follow the
// changes. Some clocks are wrong, the history is trimmed, a node's segments are damaged, and city logs are
// rotated. Some customers and events have custom IDs and types, and dates and the monthly limit change. A shop
// sells orders and numbered seats, and doors scan the tickets. Tickets are passed on, and guests step out.
//
// Every node reports the entries that it applies. After a run they are applied to a reference
// machine. It checks every answer to a client, every node's state at every index, every conviction
// and every folder that was emptied. A ledger, which shares no code with it, checks its changes.
//
// A seed repeats its faults and its commands, but not how goroutines are scheduled: a failure may
// need several runs to show again. Each run starts the goroutines of its cluster and those of its
// clients, and waits for all of them.
package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/wait"
	"dems/node"
	"dems/quorum"
	"dems/test/faultnet"
	"dems/test/testcluster"
)

const (
	// RecoveryTime bounds the time from the last fault until the cluster is healthy again. Three
	// seconds are usual. A verdict that did not convict, because other nodes were down, is repeated
	// after a minute.
	RecoveryTime = 75 * time.Second
	// startTimeout bounds the start of a cluster without faults.
	startTimeout = 30 * time.Second
	// probeTimeout bounds the answers to all requests that probe a healthy cluster.
	probeTimeout = 10 * time.Second
	// snapshotThreshold is the number of entries after which a node takes a snapshot.
	snapshotThreshold = 40
	// pollInterval is how often the simulation checks whether the cluster is healthy.
	pollInterval = 50 * time.Millisecond
)

// Options are the settings of a run.
type Options struct {
	Seed  uint64
	Nodes int // 3 or 5; 0: the seed decides
	// Wrong is how many nodes become wrong at once, while nothing else fails. If it is 0, there are
	// faults of all kinds, and never more than a minority is wrong.
	Wrong int
	Level slog.Level // of the trace

	hasBulletins bool // the front ends tell each other their problems
}

// Outcome is the result of a run.
type Outcome struct {
	Err      error         // what the checks have found, a line each; nil if nothing
	Recovery time.Duration // from the end of the faults until the cluster was healthy
	Answers  int
	Trace    string // the log of nodes, front ends and the simulation, with virtual times
}

// simulation is one run. It has many methods because each kind of fault is one.
type simulation struct {
	*testcluster.Cluster
	options   Options
	random    *rand.Rand
	logger    *slog.Logger
	history   *history
	frontEnds []*frontend.Core
	hostile   *hostile
	savedLog  *savedLog // nil in most runs
	leaders   *leaders
	verifier  *access.Verifier
	token     string // of an operator
	down      map[cluster.NodeID]bool
	lying     map[cluster.NodeID]bool
	unwanted  map[cluster.NodeID]bool // their removal was asked for, and not refused
	apart     []string                // the addresses that are cut off
	oneWay    bool                    // only their outgoing packets are lost
	distance  faultnet.Link           // of all links without a fault
	installed int                     // machines so far, besides the founders'
	clients   int                     // started so far
	probes    int                     // sent so far

	disks      disks
	hangs      hangs
	falseHangs hangs                      // in the next command with falseHangKey
	hanging    atomic.Int32               // nodes that hang in a command, and so are about to restart
	isRepaired atomic.Bool                // the nodes' program has no bug any more
	wrongClock atomic.Pointer[wrongClock] // nil: all nodes' clocks are right

	holdsRaise atomic.Bool         // leaders fail to propose changes, so old data stays below the floor
	raising    chan cluster.NodeID // gets a leader that proposes a change, if somebody waits
}

// Run runs a simulation in its own bubble.
func Run(t *testing.T, options Options) Outcome {
	var outcome Outcome
	synctest.Test(t, func(t *testing.T) {
		awaitSeason(options.Seed)
		trace, handler := newTrace(options.Level)
		s := newSimulation(t, options, handler)
		recovery, err := s.play(t.Context())
		if errors.Is(err, s.history.found()) { // check reports it
			err = nil
		}
		err = errors.Join(s.history.check(), err) // the first explains the second

		outcome = Outcome{Recovery: recovery, Answers: len(s.history.answers), Trace: trace.String()}
		outcome.Err = errors.Join(err, s.checkNoRollback(outcome.Trace), checkNoStop(outcome.Trace), s.history.checkCodes(outcome.Trace))
		for _, id := range s.running() {
			s.stop(id, true)
		}
	})
	return outcome
}

func newSimulation(t *testing.T, options Options, handler slog.Handler) *simulation {
	random := rand.New(rand.NewPCG(options.Seed, 0))
	nodes, frontEnds := cmp.Or(options.Nodes, 3+2*(random.IntN(4)/3)), 1+random.IntN(2)
	s := &simulation{
		options: options, random: random, logger: slog.New(handler), history: newHistory(slog.New(handler)),
		down: make(map[cluster.NodeID]bool), lying: make(map[cluster.NodeID]bool),
		unwanted: make(map[cluster.NodeID]bool), leaders: newLeaders(slog.New(handler)), raising: make(chan cluster.NodeID),
	}
	config := testcluster.Config{
		Nodes: nodes, Seed: options.Seed, Change: s.configure, Replaced: s.history.emptied,
		Logger: func(name string) slog.Handler { return deposalWatch{handler, s.leaders, cluster.NodeID(name)} },
	}
	if options.hasBulletins {
		config.Bulletin = func() cluster.Bulletin { return cluster.Bulletin{} }
	}
	s.Cluster = testcluster.New(t, config)
	if options.Seed%3 == 0 && options.Wrong == 0 { // a wrong majority could prove anything
		s.Stamps = t.TempDir()
	}
	s.verifier, s.token = tokens(t)
	s.hostile = newHostile(s)
	t.Cleanup(s.hostile.close)
	for number := range frontEnds {
		s.frontEnds = append(s.frontEnds, s.Core(frontEndName(number)))
	}
	return s
}

func frontEndName(number int) string { return fmt.Sprint("fe", number+1) }

// configure sets the timeouts of production, and a short log.
func (s *simulation) configure(config *node.Config) {
	standard := node.DefaultConfig()
	config.HeartbeatTimeout, config.LeaderLease = standard.HeartbeatTimeout, standard.LeaderLease
	config.SnapshotInterval = 500 * time.Millisecond
	config.SnapshotThreshold, config.TrailingLogs = snapshotThreshold, snapshotThreshold/2
	if random := s.stream(settingsStream); random.IntN(3) == 0 {
		config.TrailingLogs = random.Uint64N(4)
	}
	config.EnableFaults, config.Verifier = true, s.verifier
	id := config.ID
	config.Now = func() time.Time { return s.now(id) }
	config.Writing = s.disks.writer(id)
	config.Proposing = func(ctx context.Context, entry []byte) error {
		if cluster.IsChange(entry) {
			if err := s.proposingChange(id); err != nil {
				return err
			}
		}
		return s.leaders.proposing(ctx, id, entry)
	}
	config.Complains = func() bool { return s.leaders.complains(id) }
	var failed context.Context // ends when the node has failed
	config.Halfway = func(command *dems.Command) { s.strike(failed, id, command) }
	config.Applying = func(ctx context.Context, index uint64) {
		failed = ctx
		if length := s.hangs.take(id, index); length > 0 {
			wait.For(ctx, length)
		}
	}
	config.Applied = func(entry node.AppliedEntry) { s.history.applied(id, entry) }
}

// tokens returns an operator's token, and the verifier for the nodes.
func tokens(t *testing.T) (*access.Verifier, string) {
	dir := t.TempDir()
	err := access.CreateKey(dir, dir, "tokens")
	signer, err2 := access.LoadSigner(filepath.Join(dir, "tokens.key"))
	if err = errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	verifier, err := access.NewVerifier(access.VerifierConfig{Dir: dir})
	token, err2 := signer.Sign(access.Identity{Role: access.Operator, Name: "alice"}, time.Hour)
	if err = errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	return verifier, token
}

// play runs the cluster, its clients and the faults, and returns how long the recovery took.
func (s *simulation) play(ctx context.Context) (time.Duration, error) {
	if err := s.begin(ctx); err != nil {
		return 0, fmt.Errorf("the cluster does not start: %w", err)
	}
	s.spread()
	s.savedLog = s.newSavedLog()
	stopSaving := s.savedLog.follow(ctx)
	defer stopSaving()
	stopClients := s.startClients(ctx)
	office := s.openOffice(ctx)
	defer office.close()
	if s.options.Wrong > 0 {
		s.makeManyWrong(ctx)
	} else {
		s.injectFaults(ctx, office)
	}
	s.endFaults(ctx)
	healed := time.Now()
	time.Sleep(time.Duration(s.random.IntN(1000)) * time.Millisecond)
	stopClients()
	office.dismiss()
	if err := s.awaitHealth(ctx, RecoveryTime-time.Since(healed)); err != nil {
		return 0, fmt.Errorf("%v after all faults were over: %w", RecoveryTime, err)
	}
	recovery := time.Since(healed)
	if err := s.probe(ctx); err != nil {
		return 0, err
	}
	if err := office.conclude(ctx); err != nil {
		return 0, err
	}
	office.close()
	if err := s.checkReadProblems(ctx); err != nil {
		return 0, err
	}
	if err := s.repairBug(ctx); err != nil {
		return 0, err
	}
	if err := s.regrow(ctx); err != nil {
		return 0, err
	}
	if err := s.playFalseTestimony(ctx); err != nil {
		return 0, err
	}
	if err := s.playMistakes(ctx); err != nil {
		return 0, err
	}
	if err := s.playSlowDisks(ctx); err != nil {
		return 0, err
	}
	if err := s.playHang(ctx); err != nil {
		return 0, err
	}
	if err := s.playLeaders(ctx); err != nil {
		return 0, err
	}
	stopSaving() // a mishap may lose what comes next
	return recovery, s.playMishap(ctx)
}

// begin starts the nodes, and waits until the cluster is healthy.
func (s *simulation) begin(ctx context.Context) error {
	if level := s.oldLevel(); level != 0 {
		return s.raiseOldData(ctx, level)
	}

	s.found()
	return s.awaitHealth(ctx, startTimeout)
}

// startClients starts three clients. Stop ends them and waits for them.
func (s *simulation) startClients(ctx context.Context) (stop func()) {
	asking, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for range 3 {
		client := newClient(s, s.clients)
		s.clients++
		running.Go(func() { client.run(asking) })
	}

	return func() {
		cancel()
		running.Wait()
	}
}

// awaitHealth waits until the cluster is healthy. Meanwhile it restarts nodes that have ended by
// themselves, and does what is left to the operator.
func (s *simulation) awaitHealth(ctx context.Context, atMost time.Duration) error {
	for deadline := time.Now().Add(atMost); ; time.Sleep(pollInterval) {
		s.supervise()
		s.helpStranded(ctx)
		problem := cmp.Or(s.unfinishedChange(), s.examine(ctx))
		if problem == "" {
			s.logger.Info("the cluster is healthy")
			return nil
		}
		if err := s.history.found(); err != nil || time.Now().After(deadline) {
			return cmp.Or(err, errors.New(problem))
		}
		s.release(ctx)
		s.finishChanges(ctx)
	}
}

// examine returns why the cluster is not healthy, or "" if it is. It is healthy if every node is a
// voter that no node finds wrong, and all have the same state at the same index, at or above the floor.
func (s *simulation) examine(ctx context.Context) string {
	var first cluster.NodeStatus
	for i, id := range s.IDs() {
		if s.down[id] {
			return fmt.Sprintf("%s is down", id)
		}
		status, err := s.Node(id).Status(ctx)
		if err != nil {
			return fmt.Sprintf("%s does not answer: %v", id, err)
		}
		if i == 0 {
			first = status
		}
		for _, member := range status.MemberStatuses {
			if member.Condition != cluster.Correct {
				return fmt.Sprintf("%s.%d is %v, says %s", member.Node, member.Incarnation, member.Condition, id)
			}
		}
		votes := quorum.VotersOf(status.Members).Counts(id, status.Incarnation)
		switch {
		case !votes || !status.Ready || status.Leader == "":
			return fmt.Sprintf("%s.%d: voter %t, ready %t, leader %q",
				id, status.Incarnation, votes, status.Ready, status.Leader)
		case status.Topology.Level < cluster.Floor:
			return fmt.Sprintf("%s is at level %d", id, status.Topology.Level)
		case status.Applied != first.Applied || status.Digest != first.Digest:
			return fmt.Sprintf("%s has state %s at %d, %s has %s at %d",
				id, status.Digest, status.Applied, first.ID, first.Digest, first.Applied)
		}
	}
	s.history.settled(first)
	return ""
}

// probe sends every front end a write, the same write again, and a read.
func (s *simulation) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	for number := range s.frontEnds {
		probing := newClient(s, 10+number)
		s.probes++
		event, key := testEvent(0), fmt.Sprintf("probe-%d", s.probes)
		write := dems.Command{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 100, Key: key}
		floor := s.history.acknowledged()
		for _, command := range []dems.Command{write, write, getEvent(event)} {
			if !command.Op.Mutates() {
				floor = s.history.acknowledged()
			}
			if err := probing.ask(ctx, &command, floor); err != nil {
				return fmt.Errorf("the cluster is healthy, but fe%d does not answer %v: %w", number+1, command.Op, err)
			}
		}
	}
	return nil
}
