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

// samplePeriod is the time between two samples of the nodes' answers.
const samplePeriod = 250 * time.Millisecond

// Votes are the nodes' answers to one command, for people who watch.
type Votes struct {
	Sequence uint64                      `json:"sequence"`
	Op       dems.Op                     `json:"op"`
	By       dems.UserID                 `json:"by"`
	Answer   string                      `json:"answer"` // that of a majority; "" if there is none
	Nodes    map[cluster.NodeID]NodeVote `json:"nodes"`  // without those that do not answer
}

// NodeVote is one node's answer.
type NodeVote struct {
	Answer  string         `json:"answer"`
	Results cluster.Digest `json:"results"` // of all commands in the same log entry
	State   cluster.Digest `json:"state"`   // after that entry
}

// sampler shows people what the nodes answer.
type sampler struct {
	watch   *writes.Watch
	members *members.Tracker
	workers *work.Group
}

// run is Cluster.Votes. It asks the nodes again for what they answered.
func (s *sampler) run(ctx context.Context, show func(Votes) error) error {
	ctx, cancel := s.workers.Bind(ctx)
	defer cancel()
	wrong, leave := s.watch.Join()
	defer leave()
	ticker := time.NewTicker(samplePeriod)
	defer ticker.Stop()
	for last := (*writes.Batch)(nil); ; {
		next := last
		select {
		case next = <-wrong:
		case <-ticker.C:
			next = s.watch.Newest()
		case <-ctx.Done():
			return nil
		}
		if next == nil || next == last {
			continue
		}
		last = next
		wait.For(ctx, writes.VoteTimeout) // the last node votes a little later
		for _, votes := range s.votesOn(ctx, next) {
			if err := show(votes); err != nil {
				return err
			}
		}
	}
}

// votesOn returns the commands of a batch to which a node gave another answer than the majority, or
// else the first one.
func (s *sampler) votesOn(ctx context.Context, b *writes.Batch) []Votes {
	asked := b.Asked()
	if len(asked) == 0 {
		return nil
	}
	decision, _ := b.Decided()
	ctx, cancel := context.WithTimeout(ctx, samplePeriod)
	defer cancel()
	votes := make([]Votes, len(asked))
	for i, expected := range decision.Commands() {
		nodes := map[cluster.NodeID]NodeVote{}
		votes[i] = Votes{Sequence: decision.Index, Op: asked[i].Op, By: asked[i].By, Nodes: nodes}
		if expected.Agreeing > 0 {
			votes[i].Answer = inWords(asked[i].Op, &expected.Result)
		}
	}
	wrong := make([]bool, len(asked))
	for n, got := range members.All(ctx, s.workers, s.members.View().Voters, b.AskResults) {
		if got.Err != nil {
			continue
		}
		vote := NodeVote{Results: cluster.DigestOf(got.Value.Results), State: got.Value.Vote.State}
		for i, compared := range decision.Compare(got.Value.Results) {
			vote.Answer = votes[i].Answer
			if compared.Judgment == quorum.Wrong {
				wrong[i], vote.Answer = true, inWords(asked[i].Op, &compared.Answered)
			}
			votes[i].Nodes[n.Name()] = vote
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

// inWords returns an answer in a few words.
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
