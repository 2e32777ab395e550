package simulation

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
)

// A faulty leader mistreats some of the entries that it orders, and does everything else correctly. This file has those
// faults, and false complaints. deposals.go checks that the cluster gets over them in time.

// manner is what a faulty leader does to an entry.
type manner string

const (
	drops   manner = "drops"
	rejects manner = "rejects"
	delays  manner = "delays"   // by shortDelay
	detains manner = "holds up" // by longDelay
	damages manner = "damages"  // one bit flips
)

var manners = []manner{drops, rejects, delays, detains, damages}

const (
	shortDelay = 300 * time.Millisecond  // is more than quorum.SlowMargin
	longDelay  = 1500 * time.Millisecond // is more than quorum.FailureMargin
)

// target is the kind of entry that a faulty leader mistreats.
type target string

const (
	bookings      target = "bookings"
	orders        target = "orders"
	thirdBatches  target = "every third batch" // by its number, so a retry fails too
	registrations target = "registrations"
	timeEntries   target = "time entries"
	verdicts      target = "verdicts"
)

var targets = []target{bookings, orders, thirdBatches, registrations, timeEntries, verdicts}

func (t target) includes(entry *cluster.Entry) bool {
	has := func(op dems.Op) bool {
		return slices.ContainsFunc(entry.Batch.Commands, func(command dems.Command) bool { return command.Op == op })
	}

	switch t {
	case bookings:
		return has(dems.BookEvent)
	case orders:
		return has(dems.PutOrder)
	case thirdBatches:
		return entry.Kind == cluster.BatchEntry && entry.Batch.Number%3 == 0
	case registrations:
		return entry.Kind == cluster.RegisterFrontEndEntry
	case timeEntries:
		return entry.Kind == cluster.TimeEntry
	}
	return entry.Kind == cluster.VerdictEntry
}

// leaderFault is a fault of a process, which shows whenever that process leads.
type leaderFault struct {
	manner manner
	target target
	draw   uint64 // chooses the error of a rejection, or the bit that flips
}

func (f leaderFault) String() string { return fmt.Sprintf("a leader %s %s", f.manner, f.target) }

func drawLeaderFault(random *rand.Rand) leaderFault {
	return leaderFault{manner: pick(random, manners), target: pick(random, targets), draw: random.Uint64()}
}

var errMistreated = errors.New("the simulation has made this leader faulty")

// rejections are the errors with which a leader may reject a valid entry.
var rejections = []error{
	errMistreated,
	cluster.NewReplicaError(cluster.BadRequest, errMistreated),
	cluster.NewReplicaError(cluster.NotApplied, errMistreated),
	cluster.NewReplicaError(cluster.UnknownOutcome, errMistreated),
}

// mistreat does to entry what the fault does. ctx ends at the latest with the fault.
func (f leaderFault) mistreat(ctx context.Context, entry []byte) error {
	switch f.manner {
	case drops:
		<-ctx.Done()
	case rejects:
		return rejections[f.draw%uint64(len(rejections))]
	case delays:
		wait.For(ctx, shortDelay)
	case detains:
		wait.For(ctx, longDelay)
	case damages:
		bit := f.draw % uint64(8*len(entry))
		entry[bit/8] ^= 1 << (bit % 8)
	}
	return ctx.Err()
}

// faultyProcess is a running process that has a leaderFault.
type faultyProcess struct {
	leaderFault
	life context.Context
	end  context.CancelFunc
}

// leaders has the processes that lead badly or complain falsely, and observes the deposals. It is safe for concurrent
// use.
type leaders struct {
	logger *slog.Logger

	mistreated      atomic.Int64        // entries so far
	falseComplaints atomic.Int64        // that were told to another server so far
	deposals        atomic.Int64        // how often a node has begun to depose its leader
	deposing        chan cluster.NodeID // receives such a node, unless it still holds an earlier one

	mu          sync.Mutex
	faulty      map[cluster.NodeID]faultyProcess
	complainers map[cluster.NodeID]bool
	successor   *leaderFault   // is for the next correct node that proposes an entry; may be nil
	proposer    cluster.NodeID // of the last entry
}

func newLeaders(logger *slog.Logger) *leaders {
	return &leaders{
		logger: logger, deposing: make(chan cluster.NodeID, 1),
		faulty: make(map[cluster.NodeID]faultyProcess), complainers: make(map[cluster.NodeID]bool),
	}
}

// afflict gives fault to the process of the node id, unless it has one. If isContagious, the next leader gets it, too.
func (l *leaders) afflict(id cluster.NodeID, fault leaderFault, isContagious bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.afflictLocked(id, fault)
	l.proposer = id
	if isContagious {
		l.successor = &fault
	}
}

func (l *leaders) afflictLocked(id cluster.NodeID, fault leaderFault) {
	if _, isFaulty := l.faulty[id]; !isFaulty {
		life, end := context.WithCancel(context.Background())
		l.faulty[id] = faultyProcess{fault, life, end}
		l.logger.Info("a node will lead badly", "node", id, "manner", fault.manner, "target", fault.target)
	}
}

// incite makes the process of the node id complain about every leader.
func (l *leaders) incite(id cluster.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.complainers[id] = true
}

// forget ends the faults of the node id, whose process ends.
func (l *leaders) forget(id cluster.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if process, isFaulty := l.faulty[id]; isFaulty {
		process.end()
	}
	delete(l.faulty, id)
	delete(l.complainers, id)
}

// calm ends the false complaints, and spares later leaders. Faulty leaders stay faulty.
func (l *leaders) calm() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.complainers)
	l.successor = nil
}

func (l *leaders) leadsBadly(id cluster.NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, isFaulty := l.faulty[id]
	return isFaulty
}

func (l *leaders) complainsFalsely(id cluster.NodeID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.complainers[id]
}

func (l *leaders) lastProposer() cluster.NodeID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.proposer
}

// noteProposer records that the node id is about to append an entry, and returns its fault.
func (l *leaders) noteProposer(id cluster.NodeID) (process faultyProcess, isFaulty bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.proposer = id
	if _, isFaulty = l.faulty[id]; !isFaulty && l.successor != nil {
		l.logger.Info("the next leader is faulty, too", "node", id)
		l.afflictLocked(id, *l.successor)
		l.successor = nil
	}
	process, isFaulty = l.faulty[id]
	return process, isFaulty
}

// proposing is the node.Hooks.Proposing of the node id.
func (l *leaders) proposing(ctx context.Context, id cluster.NodeID, entry []byte) error {
	process, isFaulty := l.noteProposer(id)
	if !isFaulty {
		return nil
	}
	if decoded, err := cluster.DecodeEntry(entry); err != nil || !process.target.includes(&decoded) {
		return nil
	}

	l.mistreated.Add(1)
	l.logger.Info("a leader "+string(process.manner)+" an entry", "node", id, "among", process.target)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(process.life, cancel)()
	return process.mistreat(ctx, entry)
}

// complains is the node.Hooks.Complains of the node id.
func (l *leaders) complains(id cluster.NodeID) bool {
	if !l.complainsFalsely(id) {
		return false
	}
	l.falseComplaints.Add(1)
	l.logger.Info("a node complains falsely", "node", id)
	return true
}

// deposalMessage begins the line that a node logs when it starts to depose its leader.
const deposalMessage = "a majority complains about the leader"

// deposalWatch is the log of the server id. It tells leaders of each deposal at the moment when it begins, which no
// polling could do.
type deposalWatch struct {
	slog.Handler
	leaders *leaders
	id      cluster.NodeID
}

func (w deposalWatch) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn || w.Handler.Enabled(ctx, level)
}

func (w deposalWatch) WithAttrs(attributes []slog.Attr) slog.Handler {
	w.Handler = w.Handler.WithAttrs(attributes)
	return w
}

func (w deposalWatch) Handle(ctx context.Context, record slog.Record) error {
	if strings.HasPrefix(record.Message, deposalMessage) {
		w.leaders.deposals.Add(1)
		select {
		case w.leaders.deposing <- w.id:
		default:
		}
	}
	if !w.Handler.Enabled(ctx, record.Level) {
		return nil
	}
	return w.Handler.Handle(ctx, record)
}

// mislead sometimes adds a faulty leader, a false complainer or a lying front end to the other faults of a step. It
// does so in one of four seeds, and spares those that are known to find planted bugs among the faults.
func (s *simulation) mislead(ctx context.Context, step int) {
	if !slices.Contains([]uint64{5, 11, 13, 14, 16}, s.options.Seed%20) {
		return
	}

	random := s.stream(leaderStreams + uint64(step))
	id := pick(random, s.IDs())
	switch leader := s.statusOf(ctx, id).Leader; random.IntN(4) {
	case 0, 1:
		if slices.Contains(s.IDs(), leader) && s.canSpare(ctx, leader) {
			s.logger.Info("a leader turns faulty among the faults")
			s.leaders.afflict(leader, drawLeaderFault(random), false)
		}
	case 2:
		if s.canSpare(ctx, id) {
			s.leaders.incite(id)
		}
	case 3:
		s.hostile.tell(ctx, pick(random, lieNames()), random)
	}
}
