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

// Batch holds the commands of one log entry, and the nodes' votes on them. A decided batch is kept for a while, so that
// votes that arrive late are judged, too.
type Batch struct {
	session, number uint64
	requests        []*request               // nil once all are answered
	isProbe         bool                     // it holds only a probe; see Proposer.Order
	isIndependent   bool                     // sent as cluster.Batch.Independent; the same in every proposal
	voted           wait.Signal              // set when a ballot is added
	watch           *Watch                   // nil unless somebody was watching when the batch began
	decision        atomic.Pointer[decision] // nil while there is none; set once, with mu held

	mu      sync.Mutex
	votes   quorum.Tally
	judged  []cluster.Incarnation // the voters whose ballots have been compared with the decision
	dissent []quorum.Ballot       // the ballots that differ from the decision; nil unless watch is set
}

// decision is the outcome of the vote on a batch. It never changes.
type decision struct {
	quorum.Decision
	commands int     // how many the decided variant of the batch has; at least 1
	asked    []Asked // describes those commands; nil unless Batch.watch is set
}

// Asked describes a command for the live view of the votes; see Watch.
type Asked struct {
	Op dems.Op
	By dems.UserID
}

func newBatch(session, number uint64, requests []*request) *Batch {
	return &Batch{
		session: session, number: number, requests: requests, voted: wait.NewSignal(),
		isProbe: len(requests) > 0 && requests[0].isProbe,
	}
}

// cast adds ballot to the tally. If the batch is already decided, it does nothing and reports false.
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

// decide closes the vote with the winner of count. requests are those that the winning results belong to. It returns
// the ballots that were cast, which the caller has to judge.
func (b *Batch) decide(v *members.View, count *quorum.Count, requests []*request) []quorum.Ballot {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.setDecisionLocked(b.votes.Decide(v.Incarnations, count), requests)
}

// decideEach closes a split vote by looking for a majority for each command separately.
//
// variants are the versions of the batch that have been proposed, oldest first, and the nodes may have executed any of
// them. decideEach returns the newest one in which at least one command has a majority, or the oldest if there is none.
// It also returns the ballots that were cast, which the caller has to judge.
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

// setDecisionLocked stores made, the decision on the commands of requests. It empties the tally, and returns its
// ballots.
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

// Judge compares ballot with the decision. If they differ, it also notifies the watchers.
func (b *Batch) Judge(ballot quorum.Ballot) quorum.Judgment {
	judgment := b.judgeOnce(&ballot)
	if b.watch != nil && (judgment == quorum.Wrong || judgment == quorum.Different) {
		b.keepDissent(ballot)
		b.watch.differs(b)
	}
	return judgment
}

// judgeOnce compares ballot with the decision, but only once for each voter. A node's vote often arrives twice, in its
// stream of votes and in a reply, and must not count as two strikes. A repeated ballot is therefore Unrelated, unless
// its results contradict the digest that the node has voted for.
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

// Decided returns the decision, or nil if there is none yet, and the number of commands that it covers.
func (b *Batch) Decided() (*quorum.Decision, int) {
	d := b.decision.Load()
	if d == nil {
		return nil, 0
	}
	return &d.Decision, d.commands
}

// Asked describes the commands that were decided. It returns nil if nobody was watching when the batch began.
func (b *Batch) Asked() []Asked {
	if d := b.decision.Load(); d != nil {
		return d.asked
	}
	return nil
}

// IsProbe reports whether the batch holds a single probe; see Proposer.Order.
func (b *Batch) IsProbe() bool { return b.isProbe }

// Number returns the number of the batch in its session.
func (b *Batch) Number() uint64 { return b.number }

// AskResults asks n for its results of the batch.
func (b *Batch) AskResults(ctx context.Context, n *members.Node) (cluster.BatchReply, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	reply, err := n.Replica.Results(ctx, b.session, b.number)
	if err == nil && b.watch != nil {
		b.completeDissent(reply.Results)
	}
	return reply, err
}

// resultBytes returns the size of the results that a finished batch keeps.
func (b *Batch) resultBytes() int {
	if d := b.decision.Load(); d != nil {
		return len(d.Bytes)
	}
	return 0
}
