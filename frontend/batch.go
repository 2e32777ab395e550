package frontend

import (
	"slices"
	"sync"
	"sync/atomic"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

// batch is the commands that one log entry holds, and the nodes' votes on them. A decided batch is
// kept for a while, so that votes that come late are judged, too.
type batch struct {
	session, number uint64
	requests        []*request // nil once all are answered
	recheck         bool       // it holds a single recheck; see request.recheck
	voted           wait.Signal
	watch           *watch                   // nil: nobody watches
	decision        atomic.Pointer[decision] // nil while there is none; set once, with mu held

	mu     sync.Mutex
	votes  quorum.Tally
	judged []cluster.Incarnation // whose votes have been compared with the decision
}

// decision is what was decided about a batch. It never changes.
type decision struct {
	quorum.Decision
	commands int     // in the batch that was decided
	asked    []asked // those commands, if somebody watches
}

// asked describes a command to people who watch.
type asked struct {
	Op dems.Op
	By dems.UserID
}

func newBatch(session, number uint64, requests []*request) *batch {
	return &batch{
		session: session, number: number, requests: requests, voted: wait.NewSignal(),
		recheck: len(requests) > 0 && requests[0].recheck,
	}
}

// cast adds a ballot. It reports false if the batch is decided.
func (b *batch) cast(ballot quorum.Ballot) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.decision.Load() != nil {
		return false
	}
	b.votes.Add(ballot)
	b.voted.Set()
	return true
}

// silent returns the voters that have not voted.
func (b *batch) silent(v *view) []*node {
	b.mu.Lock()
	defer b.mu.Unlock()
	return v.named(b.votes.Silent(v.incarnations))
}

// tally counts the votes.
func (b *batch) tally(v *view) quorum.Count {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.votes.Configuration = v.configuration.Index
	return b.votes.Count(v.incarnations)
}

// decide ends the vote with the results of a majority. It returns the ballots, which are still to
// be judged.
func (b *batch) decide(v *view, count *quorum.Count, requests []*request) []quorum.Ballot {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.setDecisionLocked(b.votes.Decide(v.incarnations, count), requests)
}

// decideEach ends a split vote command by command. It returns the newest variant for which anything
// can be decided, else the first, and the ballots, which are still to be judged.
func (b *batch) decideEach(v *view, variants []variant) (decided variant, ballots []quorum.Ballot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var made quorum.Decision
	for _, decided = range slices.Backward(variants) {
		made = b.votes.DecideEach(v.incarnations, decided.entry, countCommands(decided.requests))
		if made.Decided() {
			break
		}
	}
	return decided, b.setDecisionLocked(made, decided.requests)
}

// setDecisionLocked ends the vote on the commands of some requests.
func (b *batch) setDecisionLocked(made quorum.Decision, requests []*request) []quorum.Ballot {
	d := &decision{Decision: made, commands: max(countCommands(requests), 1)}
	if b.watch != nil {
		for _, command := range commandsOf(requests) {
			d.asked = append(d.asked, asked{command.Op, command.By})
		}
	}
	b.decision.Store(d)
	ballots := b.votes.Ballots()
	b.judged = make([]cluster.Incarnation, 0, len(ballots)+1)
	b.votes = quorum.Tally{}
	return ballots
}

// judge compares a ballot with the decision. Only the first ballot of an incarnation is judged; any
// other is Unrelated.
func (b *batch) judge(ballot *quorum.Ballot) quorum.Judgment {
	b.mu.Lock()
	defer b.mu.Unlock()
	voter := cluster.Incarnation{Node: ballot.Node, Number: ballot.Incarnation}
	d := b.decision.Load()
	if d == nil || slices.Contains(b.judged, voter) {
		return quorum.Unrelated
	}
	judgment := d.Judge(ballot)
	if judgment != quorum.Unrelated {
		b.judged = append(b.judged, voter)
	}
	return judgment
}

// resultBytes returns the size of the results that a finished batch keeps.
func (b *batch) resultBytes() int {
	if d := b.decision.Load(); d != nil {
		return len(d.Bytes)
	}
	return 0
}
