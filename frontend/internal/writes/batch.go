package writes

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/wait"
	"dems/quorum"
)

// Batch is the commands that one log entry holds, and the nodes' votes on them. A decided batch is
// kept for a while, so that votes that come late are judged, too.
type Batch struct {
	session, number uint64
	requests        []*request // nil once all are answered
	recheck         bool       // it holds a single recheck; see request.recheck
	isIndependent   bool       // see cluster.Batch; the same in every proposal
	voted           wait.Signal
	watch           *Watch                   // nil: nobody watches
	decision        atomic.Pointer[decision] // nil while there is none; set once, with mu held

	mu     sync.Mutex
	votes  quorum.Tally
	judged []cluster.Incarnation // whose votes have been compared with the decision
}

// decision is what was decided about a batch. It never changes.
type decision struct {
	quorum.Decision
	commands int     // in the batch that was decided
	asked    []Asked // those commands, if somebody watches
}

// Asked describes a command to people who watch.
type Asked struct {
	Op dems.Op
	By dems.UserID
}

func newBatch(session, number uint64, requests []*request) *Batch {
	return &Batch{
		session: session, number: number, requests: requests, voted: wait.NewSignal(),
		recheck: len(requests) > 0 && requests[0].recheck,
	}
}

// cast adds a ballot. It reports false if the batch is decided.
func (b *Batch) cast(ballot quorum.Ballot) bool {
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
func (b *Batch) silent(v *members.View) []*members.Node {
	b.mu.Lock()
	defer b.mu.Unlock()
	return v.Named(b.votes.Silent(v.Incarnations))
}

// tally counts the votes.
func (b *Batch) tally(v *members.View) quorum.Count {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.votes.Configuration = v.Configuration.Index
	return b.votes.Count(v.Incarnations)
}

// decide ends the vote with the results of a majority. It returns the ballots, which are still to
// be judged.
func (b *Batch) decide(v *members.View, count *quorum.Count, requests []*request) []quorum.Ballot {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.setDecisionLocked(b.votes.Decide(v.Incarnations, count), requests)
}

// decideEach ends a split vote command by command. It returns the newest variant for which anything
// can be decided, else the first, and the ballots, which are still to be judged.
func (b *Batch) decideEach(v *members.View, variants []variant) (decided variant, ballots []quorum.Ballot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var made quorum.Decision
	for _, decided = range slices.Backward(variants) {
		made = b.votes.DecideEach(v.Incarnations, decided.entry, countCommands(decided.requests))
		if made.Decided() {
			break
		}
	}
	return decided, b.setDecisionLocked(made, decided.requests)
}

// setDecisionLocked ends the vote on the commands of some requests.
func (b *Batch) setDecisionLocked(made quorum.Decision, requests []*request) []quorum.Ballot {
	d := &decision{Decision: made, commands: max(countCommands(requests), 1)}
	if b.watch != nil {
		for _, command := range commandsOf(requests) {
			d.asked = append(d.asked, Asked{command.Op, command.By})
		}
	}
	b.decision.Store(d)
	ballots := b.votes.Ballots()
	b.judged = make([]cluster.Incarnation, 0, len(ballots)+1)
	b.votes = quorum.Tally{}
	return ballots
}

// Judge compares a ballot with the decision, and passes the batch to those who watch if they differ.
func (b *Batch) Judge(ballot quorum.Ballot) quorum.Judgment {
	judgment := b.judgeOnce(&ballot)
	if b.watch != nil && (judgment == quorum.Wrong || judgment == quorum.Different) {
		b.watch.differs(b)
	}
	return judgment
}

// judgeOnce judges only the first ballot of an incarnation, and results that come later and contradict their vote.
// Any other is Unrelated.
func (b *Batch) judgeOnce(ballot *quorum.Ballot) quorum.Judgment {
	b.mu.Lock()
	defer b.mu.Unlock()
	voter := cluster.Incarnation{Node: ballot.Node, Number: ballot.Incarnation}
	d := b.decision.Load()
	isRepeated := slices.Contains(b.judged, voter) && !ballot.Contradicted
	if d == nil || isRepeated {
		return quorum.Unrelated
	}
	judgment := d.Judge(ballot)
	if judgment != quorum.Unrelated {
		b.judged = append(b.judged, voter)
	}
	return judgment
}

// Decided returns the decision, or nil, and the number of commands for which it holds.
func (b *Batch) Decided() (*quorum.Decision, int) {
	d := b.decision.Load()
	if d == nil {
		return nil, 0
	}
	return &d.Decision, d.commands
}

// Asked returns the commands that were decided, if somebody watched.
func (b *Batch) Asked() []Asked {
	if d := b.decision.Load(); d != nil {
		return d.asked
	}
	return nil
}

// IsRecheck reports whether the batch holds a single recheck.
func (b *Batch) IsRecheck() bool { return b.recheck }

// Number returns the number of the batch in its session.
func (b *Batch) Number() uint64 { return b.number }

// AskResults asks a node for its results of the batch.
func (b *Batch) AskResults(ctx context.Context, n *members.Node) (cluster.BatchReply, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return n.Replica.Results(ctx, b.session, b.number)
}

// resultBytes returns the size of the results that a finished batch keeps.
func (b *Batch) resultBytes() int {
	if d := b.decision.Load(); d != nil {
		return len(d.Bytes)
	}
	return 0
}
