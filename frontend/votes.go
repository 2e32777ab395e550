package frontend

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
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

// watch passes batches to the clients of Votes. Without such clients it costs an atomic load for
// each batch.
type watch struct {
	watched atomic.Bool
	newest  atomic.Pointer[batch]

	mu       sync.Mutex
	watchers map[chan *batch]bool // they get the batches about which a node is wrong
}

// join returns the batches about which a node is wrong, until leave is called.
func (w *watch) join() (wrong chan *batch, leave func()) {
	wrong = make(chan *batch, 64)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watchers[wrong] = true
	w.watched.Store(true)
	return wrong, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if delete(w.watchers, wrong); len(w.watchers) == 0 {
			w.watched.Store(false)
			w.newest.Store(nil)
		}
	}
}

// differs passes on a batch about which a node is wrong. A watcher that is far behind misses it.
func (w *watch) differs(b *batch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for watcher := range w.watchers {
		select {
		case watcher <- b:
		default:
		}
	}
}

// Votes implements Cluster. It asks the nodes again for what they answered.
func (c *Core) Votes(ctx context.Context, show func(Votes) error) error {
	ctx, cancel := c.workers.bind(ctx)
	defer cancel()
	wrong, leave := c.watch.join()
	defer leave()
	ticker := time.NewTicker(samplePeriod)
	defer ticker.Stop()
	for last := (*batch)(nil); ; {
		next := last
		select {
		case next = <-wrong:
		case <-ticker.C:
			next = c.watch.newest.Load()
		case <-ctx.Done():
			return nil
		}
		if next == nil || next == last {
			continue
		}
		last = next
		wait.For(ctx, voteTimeout) // the last node votes a little later
		for _, votes := range c.votesOn(ctx, next) {
			if err := show(votes); err != nil {
				return err
			}
		}
	}
}

// votesOn returns the commands of a batch to which a node gave another answer than the majority, or
// else the first one.
func (c *Core) votesOn(ctx context.Context, b *batch) []Votes {
	decision := b.decision.Load()
	if decision == nil || len(decision.asked) == 0 {
		return nil
	}
	asked := decision.asked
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
	ask := func(ctx context.Context, n *node) (cluster.BatchReply, error) { return askResults(ctx, n, b) }
	for n, got := range askNodes(ctx, c.workers, c.members.view().voters, ask) {
		if got.err != nil {
			continue
		}
		vote := NodeVote{Results: cluster.DigestOf(got.value.Results), State: got.value.Vote.State}
		for i, compared := range decision.Compare(got.value.Results) {
			vote.Answer = votes[i].Answer
			if compared.Judgment == quorum.Wrong {
				wrong[i], vote.Answer = true, inWords(asked[i].Op, &compared.Answered)
			}
			votes[i].Nodes[n.name()] = vote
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
	return strings.TrimSuffix(result.Text(&dems.Command{Op: op}), ".")
}
