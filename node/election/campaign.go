package election

import (
	"context"
	"iter"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"dems/cluster"
	"dems/internal/peer/ask"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

const (
	// agreementTimeout bounds asking the peers: each takes at most one probe.
	agreementTimeout = maxProbe + 100*time.Millisecond
	// agreementPause is the pause after the peers were asked.
	agreementPause = 100 * time.Millisecond
	// campaignRetry is how long Raft may be busy until this node checks again whether to campaign.
	campaignRetry = time.Millisecond
)

// election replaces a leader that is gone without waiting for Raft's timers. A front end, or a
// leader whose disk hangs, tells the nodes. Each probes the leader itself. A node that finds no
// leader asks the other voters, which do the same. If a majority of all voters agrees, the
// preferred candidate campaigns at once: the node with the newest log, which has asked as well.
//
// One node decides, and it knows at that moment that it follows no other leader. So no late message
// can make a node campaign. Suspicions cannot depose a healthy leader: it answers a majority.
type election struct {
	config    *Config
	raft      *raft.Raft
	transport *raftTransport
	watchdog  *watchdog
	patience  *patience
	detector  *failureDetector

	silences condition.Set[cluster.Suspicion] // front ends repeat a suspicion for as long as there is no new leader
	failures condition.Condition              // of campaigns
}

// start starts the goroutines of the election. They end when the node is to stop.
func (e *election) start(group *sync.WaitGroup) {
	group.Go(e.detector.run)
	group.Go(e.settleSuspicions)
	group.Go(e.watchWrites)
	group.Go(e.watchExecutor)
}

// Suspect answers a server that suspects the leader of a term. A node that is the leader itself
// says whether it leads. Any other node probes the leader, and acts if it finds none.
func (m *Member) Suspect(ctx context.Context, s cluster.Suspicion) (cluster.Opinion, error) {
	e := m.election
	if s.Leader == e.config.Node.Node {
		leads := e.raft.State() == raft.Leader && e.raft.CurrentTerm() >= s.Term && !e.watchdog.stalled()
		return cluster.Opinion{Agrees: !leads, Term: e.raft.CurrentTerm()}, nil
	}
	if e.detector.observe() == s {
		select { // the agreement must not depend on how long the caller waits
		case e.detector.suspicions <- s:
		default: // one waits already, and there is one leader to suspect
		}
	}
	return e.opinion(ctx, s)
}

// opinion returns what this node finds when it probes a leader that is suspected. It disagrees at
// once if it follows another leader or knows a newer term.
func (e *election) opinion(ctx context.Context, s cluster.Suspicion) (cluster.Opinion, error) {
	if e.follows(s) {
		p := e.detector.join(s)
		select {
		case <-p.decided:
		case <-ctx.Done():
			return cluster.Opinion{}, ctx.Err()
		case <-e.config.Work.Done():
		}
		if e.config.Work.Err() != nil { // the probe may have ended for that reason
			return cluster.Opinion{}, cluster.ErrStopping
		}
		if p.gone && p.of == s && e.follows(s) {
			opinion := lastEntry(e.raft)
			opinion.Agrees, opinion.Term = true, s.Term
			return opinion, nil
		}
	}
	return cluster.Opinion{Term: e.patience.entering.Load()}, nil
}

// follows reports whether this node is in the term of a suspicion and has no newer leader than the
// suspected one. A node that is still writing the next term has left this one.
func (e *election) follows(s cluster.Suspicion) bool {
	isInTerm := e.raft.CurrentTerm() == s.Term && e.patience.entering.Load() == s.Term
	return isInTerm && e.detector.observe() == s
}

// lastEntry returns term and index of the last entry in the log.
func lastEntry(r *raft.Raft) cluster.Opinion {
	stats := r.Stats()
	number := func(key string) uint64 {
		value, _ := strconv.ParseUint(stats[key], 10, 64) // Raft has formatted it
		return value
	}
	last := cluster.Opinion{LastTerm: number("last_log_term"), LastIndex: number("last_log_index")}
	if snapshot := number("last_snapshot_index"); snapshot > last.LastIndex { // the log has nothing after it
		last = cluster.Opinion{LastTerm: number("last_snapshot_term"), LastIndex: snapshot}
	}
	return last
}

// settleSuspicions acts on suspicions, one at a time, until the node is to stop.
func (e *election) settleSuspicions() {
	ctx := e.config.Work
	var succession quorum.Succession
	for {
		var s cluster.Suspicion
		select {
		case <-ctx.Done():
			return
		case s = <-e.detector.suspicions:
		}
		own, err := e.opinion(ctx, s)
		if err != nil || !own.Agrees {
			succession.Answered()
			continue // it has cost one probe at most
		}
		agreeing := e.agree(ctx, s, own)
		if agreeing != nil && succession.Next(s, agreeing, e.config.IsConvicted, time.Now()) {
			e.force(ctx, s)
		}
		wait.For(ctx, agreementPause)
	}
}

// agree asks the voters other than the suspected leader. If a majority of all voters finds no
// leader, it returns them, this node first, else nil.
//
// Once there is a majority, the rest have as long as a probe takes. Otherwise two nodes that decide
// at the same time could hear different voters, campaign both, and split the vote.
func (e *election) agree(ctx context.Context, s cluster.Suspicion, own cluster.Opinion) []quorum.Candidate {
	voters := quorum.VotersOf(Members(e.raft.GetConfiguration().Configuration()))
	if !voters.Has(e.config.Node.Node) {
		return nil
	}
	var others []cluster.NodeID
	for _, voter := range voters {
		if voter.Node != e.config.Node.Node && voter.Node != s.Leader {
			others = append(others, voter.Node)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, agreementTimeout)
	defer cancel()
	agreeing := []quorum.Candidate{{Node: e.config.Node.Node, Opinion: own}}
	for id, opinion := range e.ask(ctx, s, others) {
		if opinion.Term > s.Term {
			return nil // an election has begun, and a second candidate would split the vote
		}
		if !opinion.Agrees {
			continue
		}
		agreeing = append(agreeing, quorum.Candidate{Node: id, Opinion: opinion})
		if len(agreeing) == voters.Majority() {
			defer time.AfterFunc(e.detector.timeout(), cancel).Stop()
		}
	}
	if now := lastEntry(e.raft); now.LastIndex != own.LastIndex || now.LastTerm != own.LastTerm {
		return nil // the leader works, and the logs that were compared are out of date
	}
	e.silences.Of(s).Occur(e.config.Logger, slog.LevelInfo, "the leader does not respond; electing another one needs a majority",
		"leader", s.Leader, "term", s.Term, "agreeing", len(agreeing), "voters", len(voters))
	if len(agreeing) < voters.Majority() {
		return nil
	}
	return agreeing
}

// ask asks peers about a suspicion, all at once. A peer that cannot be asked does not agree.
func (e *election) ask(
	ctx context.Context, s cluster.Suspicion, ids []cluster.NodeID,
) iter.Seq2[cluster.NodeID, cluster.Opinion] {
	return ask.All(ctx, ids, func(ctx context.Context, id cluster.NodeID) (opinion cluster.Opinion) {
		if peer := e.config.peers().Get(id); peer != nil {
			opinion, _ = peer.Suspect(ctx, s)
		}
		return opinion
	})
}

// ForceElection has this node campaign at once in place of a leader, and waits for the outcome.
// Members vote for it even if they still have a leader.
func (m *Member) ForceElection(ctx context.Context, instead cluster.Suspicion) {
	m.election.force(ctx, instead)
}

func (e *election) force(ctx context.Context, instead cluster.Suspicion) {
	changes, stop := observeLeaders(e.raft)
	defer stop()
	started := time.Now()
	if !e.campaign(ctx, instead.Term) {
		return
	}

	elected := e.awaitLeader(ctx, changes, started)
	if elected == "" {
		e.failures.Occur(e.config.Logger, slog.LevelWarn, "an election has failed; sales are paused until there is a new leader",
			"leader", instead.Leader, "term", instead.Term)
		return
	}

	e.config.Logger.Warn("the leader stopped responding, and another node has taken over; sales continue",
		"leader", instead.Leader, "term", instead.Term, "by", elected, "after", time.Since(started))
	if elected == e.config.Node.Node {
		silent := cluster.Incarnation{Node: instead.Leader, Number: memberOf(e.raft, instead.Leader).Incarnation}
		e.config.Replaces(silent, instead.Term)
	}
}

// awaitLeader returns the next leader, or "" if a campaign that has begun at some time has failed. The
// election timeout grows meanwhile if the campaign's writes are slow.
func (e *election) awaitLeader(ctx context.Context, changes <-chan raft.Observation, began time.Time) cluster.NodeID {
	for {
		remaining := 2*e.patience.electionTimeout() - time.Since(began)
		if remaining <= 0 {
			return ""
		}

		select {
		case change := <-changes:
			return leaderIn(change)
		case <-ctx.Done():
			return ""
		case <-time.After(remaining):
		}
	}
}

// campaignMessage returns a TimeoutNow message for this node's own Raft, which then forgets its leader and campaigns.
func campaignMessage(header raft.RPCHeader) raft.RPC {
	return raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header}, RespChan: make(chan raft.RPCResponse, 1)}
}

// campaign has Raft campaign while it follows in a term, and reports whether Raft took the message.
// A leader that hands over sends the same message; this one comes from within.
func (e *election) campaign(ctx context.Context, term uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*e.patience.electionTimeout())
	defer cancel()
	message := campaignMessage(e.config.header())
	ticker := time.NewTicker(campaignRetry)
	defer ticker.Stop()
	for e.raft.State() == raft.Follower && e.raft.CurrentTerm() == term {
		select {
		case e.transport.messages <- message:
			return true
		case <-ticker.C: // Raft is busy: when it is not, things may have changed
		case <-ctx.Done():
			return false
		}
	}
	return false
}
