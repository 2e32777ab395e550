package repair

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// maxNotes is how many incidents can be queued for recordIncidents. Additional ones are dropped. That is acceptable
	// because incidents only inform people, and a lasting problem is noted again.
	maxNotes = 64
	// notePause is how long repetitions of an incident are ignored.
	notePause = 10 * time.Second
	// maxNoted limits Manager.noted, which is used to recognise repetitions. At the limit, the map is cleared.
	maxNoted = 256
	// healthInterval is how often the members are asked for their status.
	healthInterval = time.Second
	// missedAnswers is how many status requests in a row a member must miss before that is recorded as an incident.
	missedAnswers = 2
)

// note is an incident that is queued for the Raft log.
type note struct {
	incident cluster.Incident
	key      string // identifies repetitions of the incident; "" if repetitions are recorded too
}

// Report handles a front end's report of wrong results. by is that front end's name. A single wrong result is only
// logged. An accusation (three wrong results in a row), or a request without a majority, becomes an incident. An
// accusation leads to a verdict only if the votes that this node has seen support it.
func (m *Manager) Report(report *cluster.Report, by string) error {
	who := cluster.Incarnation{Node: report.Node, Number: report.Incarnation}
	incident := cluster.Incident{
		Node: report.Node, Incarnation: report.Incarnation, By: by, Expected: report.Expected,
		Answered: report.Answered,
	}
	switch report.Kind {
	case cluster.WrongAnswerReport:
		m.wrongResults.Of(who).Occur(m.logger, slog.LevelInfo,
			"a front end reports that a node's result differed from the majority's; clients get only the majority's result",
			"by", by, "of", who, "strikes", report.Strikes)
		return nil
	case cluster.AccusationReport:
		if roster := m.config.Node.Roster(); !roster.Has(who) { // accusations of invented nodes could displace real ones
			return cluster.NewReplicaError(cluster.BadRequest, fmt.Errorf("%s is no member", who))
		}
		m.mu.Lock()
		m.suspects.Accuse(report, time.Now())
		m.mu.Unlock()
		m.verdictDue.Set()
		incident.Kind = cluster.AccusationIncident
		incident.Detail = fmt.Sprintf("%d wrong answers in a row", report.Strikes)
		if len(report.Indexes) > 0 {
			incident.Index = report.Indexes[len(report.Indexes)-1]
		}
	case cluster.NoMajorityReport:
		incident.Kind = cluster.NoMajorityIncident
		incident.Node = ""
		incident.Incarnation = 0
		incident.Detail = "no answer had a majority; the nodes disagree"
	default:
		return cluster.NewReplicaError(cluster.BadRequest, fmt.Errorf("unknown kind %d of report", report.Kind))
	}
	// The key leaves out the front end, so that reports of the same problem from several front ends become one
	// incident.
	m.note(incident, fmt.Sprint(incident.Kind, incident.Node, incident.Incarnation))
	return nil
}

// note queues incident for the Raft log, if this node is the leader. It drops the incident if the queue is full, or if
// one with the same non-empty key was queued within notePause.
func (m *Manager) note(incident cluster.Incident, key string) {
	if !m.config.Node.IsLeader() {
		return
	}
	incident.Time = m.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if key != "" && time.Since(m.noted[key]) < notePause {
		return
	}
	select {
	case m.notes <- note{incident, key}:
		if len(m.noted) >= maxNoted {
			clear(m.noted)
		}
		m.noted[key] = time.Now()
	default:
	}
}

// recordIncidents appends the queued incidents to the Raft log until ctx ends.
func (m *Manager) recordIncidents(ctx context.Context) {
	for {
		var next note
		select {
		case <-ctx.Done():
			return
		case next = <-m.notes:
		}
		if err := m.record(ctx, cluster.Entry{Kind: cluster.IncidentEntry, Incident: next.incident}); err != nil {
			m.logger.Debug("incident", "kind", next.incident.Kind, "error", err)
			if kind := cluster.KindOf(err); kind == cluster.NotApplied || kind == cluster.NotLeader {
				m.mu.Lock()
				delete(m.noted, next.key) // it is certainly not in the log, so a repetition must not be ignored
				m.mu.Unlock()
			}
		}
	}
}

// watchHealth polls the peers for their status until ctx ends. It compares their clocks, and logs which of them this
// node cannot reach. While this node is the leader, it also records incidents for members that stop or resume
// responding, and has stuck members replaced.
func (m *Manager) watchHealth(ctx context.Context) {
	missed := make(map[cluster.Incarnation]int) // the status requests in a row that each member has missed
	lags := make(map[cluster.NodeID]lag)
	log := newReachabilityLog()
	// reached is the index that this node had applied at the end of the previous round.
	for reached := uint64(0); ; reached = m.config.Node.Applied() {
		began := time.Now()
		if !wait.For(ctx, healthInterval) {
			return
		}
		statuses, failures := m.poll(ctx)
		m.recordStatuses(statuses)
		if ctx.Err() == nil { // a node that is stopping reaches nobody
			m.logPause(time.Since(began) - healthInterval)
			m.logPeers(log, statuses, failures)
			m.logMajority(log, statuses)
		}

		members := m.config.Node.Roster().Members
		m.config.Clock.Compare(statuses, quorum.VotersOf(members))
		if !m.config.Node.IsLeader() || !m.config.Node.IsReady() || m.mayBeCutOff(statuses) {
			clear(missed)
			clear(lags)
			continue
		}
		m.replaceStuck(ctx, statuses, reached, lags)

		before := missed
		missed = make(map[cluster.Incarnation]int)
		for _, member := range members {
			who := cluster.Incarnation{Node: member.ID, Number: member.Incarnation}
			// This node doesn't poll itself, so it counts as responding. noteHealth is still called for it, because a
			// previous leader may have recorded that it does not respond, and its recovery must then be recorded too.
			if _, answers := statuses[member.ID]; !answers && member.ID != m.config.ID {
				missed[who] = before[who] + 1
			}
			m.noteHealth(who, missed[who])
		}
	}
}

// mayBeCutOff reports whether this leader may have lost its own connection, so that the silence of its peers says
// nothing about them. With the default election timeout, such a leader steps down before it can suspect anyone.
func (m *Manager) mayBeCutOff(statuses map[cluster.NodeID]cluster.NodeStatus) bool {
	reached := append(slices.Collect(maps.Keys(statuses)), m.config.ID)
	return m.config.ToleratesPauses && !quorum.VotersOf(m.config.Node.Roster().Members).IsMajority(reached)
}

// noteHealth notes an incident if a member has stopped responding (a suspicion) or responds again (a recovery). who
// identifies the member, and missed is how many status requests in a row it has missed.
//
// The comparison is with the last such incident in the replicated state, and not with anything that this node
// remembers. A change is therefore still recorded after a change of leader, or after an earlier attempt has failed.
func (m *Manager) noteHealth(who cluster.Incarnation, missed int) {
	last := m.config.Node.LastHealth(who)
	switch suspected := last.Kind == cluster.SuspicionIncident; {
	case suspected && missed == 0:
		m.noteChange(who, cluster.RecoveryIncident, "answers again")
	case !suspected && missed >= missedAnswers:
		m.noteChange(who, cluster.SuspicionIncident, "does not answer")
	}
}

// noteChange notes a suspicion or a recovery of a member. The note's key contains the log index (Sequence) of the
// member's last such incident. So the same change isn't queued again while it is on its way to the log, but the next
// change is queued without a pause.
func (m *Manager) noteChange(who cluster.Incarnation, kind cluster.IncidentKind, detail string) {
	last := m.config.Node.LastHealth(who)
	m.note(cluster.Incident{Kind: kind, Node: who.Node, Incarnation: who.Number, By: string(m.config.ID),
		Detail: detail}, fmt.Sprintf("%v %s %d", kind, who, last.Sequence))
}

// NoteSilentLeader notes that this node has taken over from a leader that didn't respond. who and term identify that
// leader.
func (m *Manager) NoteSilentLeader(who cluster.Incarnation, term uint64) {
	m.noteChange(who, cluster.SuspicionIncident, fmt.Sprintf("did not answer a majority while it led in term %d", term))
}

// NoteDeposedLeader is like NoteSilentLeader, for a leader about which a majority has complained because of charge.
func (m *Manager) NoteDeposedLeader(who cluster.Incarnation, term uint64, charge cluster.Charge) {
	m.noteChange(who, cluster.SuspicionIncident, fmt.Sprintf("was deposed in term %d, because %s", term, charge))
}

// NoteLeader notes that this node has become the leader of term. It first compares its clock with those of the peers,
// because the leader's time goes into log entries.
func (m *Manager) NoteLeader(term uint64) {
	m.config.Clock.Compare(m.statuses(m.config.Work), quorum.VotersOf(m.config.Node.Roster().Members))
	m.note(cluster.Incident{
		Kind: cluster.LeaderChangeIncident, Node: m.config.ID, Incarnation: m.config.Incarnation,
		By: string(m.config.ID), Detail: fmt.Sprintf("leads in term %d", term),
	}, "")
}
