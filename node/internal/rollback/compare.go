package rollback

import (
	"context"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/internal/peer/ask"
	"dems/internal/wait"
)

// In this file, a node's "history" is its sequence of committed Raft entries. Nodes compare their histories by their
// lineages, which list the range of indexes that each term covers.

const (
	// compareInterval is how often a node compares histories, until a majority and the leader agree with it.
	compareInterval = 250 * time.Millisecond
	// askTimeout limits one round of requests to all voters.
	askTimeout = 500 * time.Millisecond
)

// answer is what a peer has said about its history.
type answer struct {
	answered  bool
	committed lineage.Lineage
}

// answerOf asks node id for its lineage. A node that was restored from a different backup belongs to another cluster,
// and counts as not having responded.
func (g *Guard) answerOf(ctx context.Context, id cluster.NodeID) answer {
	peer := g.config.Node.Peer(id)
	if peer == nil {
		return answer{}
	}

	report, err := peer.Lineage(ctx)
	if err != nil || report.Backup != g.config.Backup {
		return answer{}
	}
	return answer{answered: true, committed: report.Committed}
}

// leadership is a leader and its term.
type leadership struct {
	leader cluster.NodeID
	term   uint64
}

// comparison is the outcome of comparing this node's history with those of the voters.
type comparison struct {
	agreed        bool             // a majority has responded without contradicting this node
	contradicted  bool             // a majority has a different history
	others        []cluster.NodeID // the voters that have a different history
	differs       uint64           // an index at which one of them differs
	followsLeader bool             // the leader has committed an entry in its term, and does not contradict this node
}

// ask fetches the voters' lineages, and compares them with this node's. It returns once a majority contradicts the
// node, or once a majority agrees and current.leader, if there is one, has responded. Otherwise it returns after
// askTimeout, or when all have responded.
func (g *Guard) ask(ctx context.Context, current leadership) (c comparison) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	self := g.config.Self.Node
	own := g.config.Committed.Lineage()
	voters := g.config.Node.Voters()
	answerOf := func(ctx context.Context, voter cluster.Incarnation) answer {
		if voter.Node == self {
			return answer{answered: true, committed: own}
		}
		return g.answerOf(ctx, voter.Node)
	}

	answers := make(map[cluster.NodeID]answer)
	for voter, theirs := range ask.All(ctx, voters, answerOf) {
		answers[voter.Node] = theirs
		c = compare(own, answers, current, voters.Majority())

		_, hasLeaderAnswered := answers[current.leader]
		awaitsLeader := current.leader != "" && !hasLeaderAnswered
		if c.contradicted || c.agreed && !awaitsLeader {
			break
		}
	}
	return c
}

// compare compares own, this node's lineage, with the answers that have arrived so far.
func compare(own lineage.Lineage, answers map[cluster.NodeID]answer, current leadership, majority int) (c comparison) {
	agreeing := 0
	for _, id := range slices.Sorted(maps.Keys(answers)) {
		theirs := answers[id]
		index, contradicts := difference(own, theirs.committed, answers)
		if contradicts {
			c.others, c.differs = append(c.others, id), index
		} else if theirs.answered {
			agreeing++
		}

		if id == current.leader {
			hasCommitted := theirs.committed.End().Term == current.term
			c.followsLeader = hasCommitted && !contradicts
		}
	}

	c.agreed, c.contradicted = agreeing >= majority, len(c.others) >= majority
	return c
}

// difference reports whether theirs, a voter's lineage, conflicts with own, and returns an index at which they differ.
// all has the answers of all voters so far.
//
// A voter that has caught up from a snapshot knows no terms before that snapshot, so its lineage may show no conflict
// although its history differs. If its last term is later than this node's, and a second voter's lineage includes that
// term, the two share a history. The first voter then conflicts wherever the second one does.
//
// The second voter may be lying, so this inference is not made if theirs itself includes this node's last entry.
func difference(own, theirs lineage.Lineage, all map[cluster.NodeID]answer) (index uint64, found bool) {
	index, found = own.Contradicts(theirs)
	term := theirs.End().Term
	hasOwnEnd := slices.ContainsFunc(theirs, func(s lineage.Span) bool {
		end := own.End()
		return s.Term == end.Term && s.Began != 0 && s.Began == end.Began && s.Last >= end.Last
	})
	if found || hasOwnEnd || term <= own.End().Term {
		return index, found
	}

	for _, other := range all {
		hasTerm := slices.ContainsFunc(other.committed, func(s lineage.Span) bool { return s.Term == term })
		_, isApart := theirs.Contradicts(other.committed)
		if index, found := own.Contradicts(other.committed); found && hasTerm && !isApart {
			return index, true
		}
	}
	return 0, false
}

// Run compares this node's history with those of the voters, until the node stops. It does so after the start, after
// each change of leader or term, and for as long as there is no leader or the node has a Note. Once a majority and the
// current leader agree with the node, it sends no more requests.
func (g *Guard) Run() {
	ctx := g.config.Work
	var compared leadership
	for {
		current := leadership{g.config.Node.Leader(), g.config.Node.Term()}
		isDue := current.leader == "" || current != compared || g.note.Load() != nil
		if isDue && g.config.Committed.End().Last > 0 {
			compared = leadership{}
			c := g.ask(ctx, current)
			g.act(ctx, &c)
			if c.agreed && c.followsLeader {
				compared = current
			}
		}

		if !wait.For(ctx, retryPause) || !g.compare.Wait(ctx, compareInterval) {
			return
		}
	}
}

// act changes the guard's state (see Guard) according to c.
func (g *Guard) act(ctx context.Context, c *comparison) {
	switch {
	case c.contradicted:
		g.createNote(c.differs, c.others)
		if !g.apart.Swap(true) {
			g.config.Logger.Error("a majority has a different history, so this node is asking to be replaced",
				"nodes", c.others)
		}
		g.resign(ctx, c.others)

	case c.agreed:
		if g.apart.Swap(false) { // for example, the others were restarted with their up-to-date directories
			g.config.Logger.Info("the majority's history no longer differs, so this node is taking part again")
		}
		g.clearNote(ctx)
	}
}

// resign asks the nodes in majority to replace this node. It has left Raft, and doesn't know which of them is the
// leader, so it asks them all. The others reject the request.
func (g *Guard) resign(ctx context.Context, majority []cluster.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	resignAt := func(ctx context.Context, id cluster.NodeID) error {
		if peer := g.config.Node.Peer(id); peer != nil {
			return peer.Resign(ctx, g.config.Self.Number)
		}
		return nil
	}
	for id, err := range ask.All(ctx, majority, resignAt) {
		g.config.Logger.Debug("resignation", "at", id, "error", err)
	}
}

// BeforeEmptying is called before the node moves its data to replaced/. It writes the Note if a majority has a
// different history. Run may not have found that out yet, if the node was convicted for its wrong state, or replaced by
// an operator.
func (g *Guard) BeforeEmptying() {
	ctx, cancel := context.WithTimeout(g.config.Work, compareTimeout)
	defer cancel()

	for g.note.Load() == nil && g.config.Committed.End().Last > 0 {
		c := g.ask(ctx, leadership{})
		if c.contradicted {
			g.createNote(c.differs, c.others)
		}
		if c.agreed || c.contradicted || !wait.For(ctx, retryPause) {
			return
		}
	}
}
