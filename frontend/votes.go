package frontend

import (
	"context"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/work"
	"dems/frontend/internal/writes"
	"dems/internal/wait"
	"dems/quorum"
)

// samplePeriod is the time between two samples of the nodes' results.
const samplePeriod = 250 * time.Millisecond

// Votes describes each node's result for one command. It is for display, for example in the console.
type Votes struct {
	Sequence uint64                      `json:"sequence"`
	Op       dems.Op                     `json:"op"`
	By       dems.UserID                 `json:"by"`
	Answer   string                      `json:"answer"` // the majority's result in words; "" if there is none
	Nodes    map[cluster.NodeID]NodeVote `json:"nodes"`  // omits nodes that do not respond, unless they were wrong
}

// NodeVote is one node's result for a command.
type NodeVote struct {
	Answer  string         `json:"answer"`  // in words
	Results cluster.Digest `json:"results"` // digest of the results of all commands in the log entry
	State   cluster.Digest `json:"state"`   // digest of the state after that entry
}

// sampler provides a live view of the nodes' results for the batches of this front end.
type sampler struct {
	watch   *writes.Watch
	members *members.Tracker
	workers *work.Group
}

// Votes implements Core.Votes. It shows the newest batch once per samplePeriod, and each batch on which a node was
// wrong.
func (s *sampler) Votes(ctx context.Context, show func(Votes) error) error {
	ctx, cancel := s.workers.Bind(ctx)
	defer cancel()
	wrong, leave := s.watch.Join()
	defer leave()
	ticker := time.NewTicker(samplePeriod)
	defer ticker.Stop()
	shownDissent := 0 // the number of wrong ballots that last had when it was shown
	for last := (*writes.Batch)(nil); ; {
		next := last
		select {
		case next = <-wrong:
		case <-ticker.C:
			next = s.watch.Newest()
		case <-ctx.Done():
			return nil
		}
		if next == nil || next == last && len(next.Dissent()) == shownDissent {
			continue
		}
		last = next
		wait.For(ctx, writes.VoteTimeout) // gives the slowest node time to apply the batch
		shownDissent = len(next.Dissent())
		for _, votes := range s.votesOn(ctx, next) {
			if votes.By == (dems.UserID{}) { // the front end has acted for itself, and the view shows requests of users
				continue
			}
			if err := show(votes); err != nil {
				return err
			}
		}
	}
}

// votesOn returns the Votes for those commands of b on which a node differs from the majority. If all nodes agree, it
// returns the Votes for the first command only.
func (s *sampler) votesOn(ctx context.Context, b *writes.Batch) []Votes {
	asked := b.Asked()
	if len(asked) == 0 {
		return nil
	}
	decision, _ := b.Decided()
	votes := make([]Votes, len(asked))
	for i, expected := range decision.Commands() {
		nodes := map[cluster.NodeID]NodeVote{}
		votes[i] = Votes{Sequence: decision.Index, Op: asked[i].Op, By: asked[i].By, Nodes: nodes}
		if expected.Agreeing > 0 {
			votes[i].Answer = inWords(asked[i].Op, &expected.Result)
		}
	}
	wrong := make([]bool, len(asked))
	for node, ballot := range s.ballotsOn(ctx, b) {
		vote := NodeVote{Results: ballot.Results, State: ballot.State}
		for i, compared := range decision.Compare(ballot.Bytes) {
			switch {
			case compared.Judgment != quorum.Wrong:
				vote.Answer = votes[i].Answer
			case ballot.Bytes == nil: // only the digest is known
				wrong[i], vote.Answer = true, "Unknown result"
			default:
				wrong[i], vote.Answer = true, inWords(asked[i].Op, &compared.Answered)
			}
			votes[i].Nodes[node] = vote
		}
	}
	var different []Votes
	for i := range votes {
		if wrong[i] {
			different = append(different, votes[i])
		}
	}
	if different == nil {
		return votes[:1]
	}
	return different
}

// ballotsOn returns each node's ballot on b. A batch keeps only the wrong ones, so the nodes are asked again.
func (s *sampler) ballotsOn(ctx context.Context, b *writes.Batch) map[cluster.NodeID]quorum.Ballot {
	ctx, cancel := context.WithTimeout(ctx, samplePeriod)
	defer cancel()

	ballots := map[cluster.NodeID]quorum.Ballot{}
	for n, got := range members.All(ctx, s.workers, s.members.View().Voters, b.AskResults) {
		if got.Err == nil {
			reply := got.Value
			ballots[n.Name()] = quorum.Ballot{Results: cluster.DigestOf(reply.Results), State: reply.Vote.State, Bytes: reply.Results}
		}
	}

	// A wrong node may be gone by now, or may have been replaced by a correct one with the same ID.
	for _, kept := range b.Dissent() {
		if fetched := ballots[kept.Node]; fetched.Results == kept.Results {
			kept.Bytes = fetched.Bytes // they may have been too long to keep
		}
		ballots[kept.Node] = kept
	}
	return ballots
}

// inWords returns a short description of result, which belongs to a command with the operation op.
func inWords(op dems.Op, result *dems.Result) string {
	switch {
	case result.Code != dems.OK:
		return result.Code.Title()
	case result.Outcome != dems.NoOutcome:
		return result.Outcome.Title()
	}

	command := dems.Command{Op: op}
	if result.Order != nil {
		command.OrderID, command.Customer = result.Order.ID, result.Order.Customer
	}
	return strings.TrimSuffix(result.Text(&command), ".")
}
