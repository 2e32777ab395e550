package repair

import (
	"context"
	"log/slog"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// votesPause is the delay before a broken stream of votes is opened again.
	votesPause = 100 * time.Millisecond
	// judgeInterval is how often judge checks accusations again, and retries verdicts that it failed to propose.
	judgeInterval = 250 * time.Millisecond
	// allSessions asks Peer.Votes for the votes on every entry, and not only on the batches of one front end.
	allSessions = 0
)

// watchVotes adds the votes of the node id to m.suspects until ctx ends. It subscribes again whenever the stream
// breaks.
func (m *Manager) watchVotes(ctx context.Context, id cluster.NodeID) {
	for ctx.Err() == nil {
		peer := m.peer(id)
		if peer == nil { // the node has left the cluster, so ctx is about to be cancelled
			wait.For(ctx, votesPause)
			continue
		}

		err := peer.Votes(ctx, allSessions, func(votes []cluster.Vote) error {
			m.addVotes(id, votes)
			return nil
		})
		m.logger.Debug("votes ended", "node", id, "error", err)
		wait.For(ctx, votesPause)
	}
}

// addVotes records the votes that the node id has sent, and wakes judge if they may lead to a verdict.
func (m *Manager) addVotes(id cluster.NodeID, votes []cluster.Vote) {
	m.mu.Lock()
	defer m.mu.Unlock()

	// A peer can be ahead of this node, but m.suspects holds only a window of quorum.Window indexes. A vote that is
	// further ahead wouldn't fit into that window together with this node's own votes.
	lastPlausible := m.config.Node.Applied() + quorum.Window
	if m.suspects.Add(id, votes, lastPlausible) {
		m.verdictDue.Set()
	}
}

// AddWrongRead makes the manager propose a verdict on finding, a wrong read that this node has reproduced.
func (m *Manager) AddWrongRead(finding quorum.Finding) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.suspects.AddWrongRead(finding)
	m.verdictDue.Set()
}

// ClearWrongRead withdraws the finding of AddWrongRead about who, if there is one.
func (m *Manager) ClearWrongRead(who cluster.Incarnation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.suspects.ClearWrongRead(who)
}

// judge proposes verdicts until ctx ends. A verdict is a log entry that says that a node is wrong, or right again. It
// rests only on what this node has seen itself, and takes effect only together with the verdicts of other
// nodes.
func (m *Manager) judge(ctx context.Context) {
	for {
		for _, finding := range m.dueFindings(time.Now()) {
			m.giveVerdict(ctx, &finding)
		}
		if !m.verdictDue.Wait(ctx, judgeInterval) {
			return
		}
	}
}

// dueFindings returns the findings on which this node should propose a verdict now. A finding is what m.suspects has
// concluded from votes and checks: that a node is wrong, or right again.
func (m *Manager) dueFindings(now time.Time) []quorum.Finding {
	roster := m.config.Node.Roster() // this may wait for an entry that is being applied, so call it before locking mu

	// A node that has not caught up may have a list of members that is long out of date. And the state machine would
	// reject the verdicts of a nonvoter.
	mayJudge := m.config.Node.IsReady() && m.config.Node.IsVoter()

	m.mu.Lock()
	defer m.mu.Unlock()
	m.suspects.SetVoters(roster.Members) // even if the node may not judge yet, so that m.suspects is current once it may
	if !mayJudge {
		return nil
	}
	return m.suspects.Due(now, roster.MemberStatuses, m.config.ID)
}

// giveVerdict proposes a verdict on finding to the leader, once.
func (m *Manager) giveVerdict(ctx context.Context, finding *quorum.Finding) {
	if finding.Right && m.mayBeBroken(ctx, finding.Node) {
		m.pauseVerdict(finding)
		return
	}

	evidence := digestKind(finding)
	err := m.propose(ctx, cluster.Entry{Kind: cluster.VerdictEntry, Verdict: cluster.Verdict{
		Node: finding.Node, Incarnation: finding.Incarnation, By: m.config.ID, ByIncarnation: m.config.Incarnation,
		Right: finding.Right, Index: finding.Index, Expected: evidence + finding.Expected.String(),
		Answered: evidence + finding.Answered.String(), Time: m.Now(),
	}})

	switch {
	case err == nil:
		m.pauseVerdict(finding)
		m.logVerdict(finding)
	case cluster.KindOf(err) == cluster.BadRequest:
		// The state machine has rejected the verdict, usually because this node's previous verdict still counts, or
		// because the other node is already convicted. An immediate retry would only be rejected again.
		m.pauseVerdict(finding)
		m.logger.Debug("verdict refused", "on", finding.Node, "error", err)
	default:
		// The verdict may not have reached the log, so it stays due for the next round. A duplicate would merely be
		// rejected.
		m.logger.Debug("verdict", "on", finding.Node, "error", err)
	}
}

// verdictSubject identifies the repetitions of a verdict, so that logVerdict doesn't log each of them.
type verdictSubject struct {
	on      cluster.Incarnation
	isRight bool
}

func (m *Manager) logVerdict(finding *quorum.Finding) {
	message := "verdict given: another node's data or results differ from the majority's"
	if finding.Right {
		message = "verdict given: a convicted node agrees with the majority again"
	}
	m.verdicts.Of(verdictSubject{finding.Who(), finding.Right}).Occur(m.logger, slog.LevelWarn, message,
		"on", finding.Who(), "right", finding.Right, "index", finding.Index, "evidence", digestKind(finding),
		"expected", finding.Expected, "answered", finding.Answered)
}

// pauseVerdict records that the verdict on finding was given, so that it isn't due again for a while.
func (m *Manager) pauseVerdict(finding *quorum.Finding) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.suspects.Given(finding, time.Now())
}

// digestKind returns the prefix for the digests in a verdict on finding, which says whether they are digests of the
// state, of results or of a read. It becomes part of the replicated state, so it must not be reworded.
func digestKind(finding *quorum.Finding) string {
	if finding.WrongState || finding.Right { // the evidence that a node is right again is also a digest of its state
		return "state "
	}
	if finding.WrongRead {
		return "read "
	}
	return "results "
}
