package repair

import (
	"context"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// votesPause is the pause before a node's votes are asked for again.
	votesPause = 100 * time.Millisecond
	// judgeInterval is how often accusations, and verdicts that could not be given, are checked
	// again.
	judgeInterval = 250 * time.Millisecond
)

// watchVotes reads the votes of one node until ctx ends.
func (m *Manager) watchVotes(ctx context.Context, id cluster.NodeID) {
	for ctx.Err() == nil {
		peer := m.peer(id)
		if peer == nil { // ctx is about to end
			wait.For(ctx, votesPause)
			continue
		}
		err := peer.Votes(ctx, 0, func(votes []cluster.Vote) error {
			m.mu.Lock()
			defer m.mu.Unlock()
			if m.suspects.Add(id, votes, m.config.Node.Applied()+quorum.Window) {
				m.verdictDue.Set()
			}
			return nil
		})
		m.logger.Debug("votes ended", "node", id, "error", err)
		wait.For(ctx, votesPause)
	}
}

// judge gives verdicts until ctx ends.
func (m *Manager) judge(ctx context.Context) {
	for {
		for _, finding := range m.due(time.Now()) {
			m.giveVerdict(ctx, &finding)
		}
		if !m.verdictDue.Wait(ctx, judgeInterval) {
			return
		}
	}
}

// due returns the findings on which a verdict is to be given now. A node that has not caught up, or
// has no vote, judges nobody, because its view of the members may be long out of date.
func (m *Manager) due(now time.Time) []quorum.Finding {
	roster := m.config.Node.Roster() // before mu is held, so that entries are applied meanwhile
	judges := m.config.Node.IsReady() && m.config.Node.IsVoter()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.suspects.SetVoters(roster.Members)
	if !judges {
		return nil
	}
	return m.suspects.Due(now, roster.MemberStatuses, m.config.ID)
}

func (m *Manager) giveVerdict(ctx context.Context, finding *quorum.Finding) {
	evidence := "results "
	if finding.WrongState || finding.Right {
		evidence = "state "
	}
	err := m.propose(ctx, cluster.Entry{Kind: cluster.VerdictEntry, Verdict: cluster.Verdict{
		Node: finding.Node, Incarnation: finding.Incarnation, By: m.config.ID, ByIncarnation: m.config.Incarnation,
		Right: finding.Right, Index: finding.Index, Expected: evidence + finding.Expected.String(),
		Answered: evidence + finding.Answered.String(), Time: m.Now(),
	}})
	if err != nil && cluster.KindOf(err) != cluster.BadRequest {
		m.logger.Debug("verdict", "on", finding.Node, "error", err)
		return // it is given again after judgeInterval
	}
	m.mu.Lock()
	m.suspects.Given(finding, time.Now())
	m.mu.Unlock()
	if err != nil {
		m.logger.Debug("verdict refused", "on", finding.Node, "error", err)
		return
	}
	m.logger.Warn("verdict given", "on", finding.Who(), "right", finding.Right, "index", finding.Index, "evidence",
		evidence, "expected", finding.Expected, "answered", finding.Answered)
}
