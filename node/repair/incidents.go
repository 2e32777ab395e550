package repair

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"dems/cluster"
	"dems/internal/wait"
	"dems/quorum"
)

const (
	// maxNotes is how many notes wait to become incidents. The rest are dropped: incidents are for
	// people, and a lasting problem is noted again.
	maxNotes = 64
	// notePause is how long the same incident is not recorded again.
	notePause = 10 * time.Second
	// maxNoted is how many incidents are remembered for that. At the limit all are forgotten.
	maxNoted = 256
	// healthInterval is how often the members are asked for their status.
	healthInterval = time.Second
	// missedAnswers is how many missing answers in a row are an incident.
	missedAnswers = 2
)

// note is an incident that is not in the log yet.
type note struct {
	incident cluster.Incident
	key      string // equal for equal incidents; "" if the incident is always recorded
}

// Report accepts what a front end has observed. The manager acts on it only if its own records say
// the same.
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
		if roster := m.config.Node.Roster(); !roster.Has(who) { // made-up names would crowd out real ones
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
	m.note(incident, fmt.Sprint(incident.Kind, incident.Node, incident.Incarnation)) // whoever reports it
	return nil
}

// note has an incident recorded if this node leads, unless an equal one was noted a short while
// ago.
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

// recordIncidents puts incidents into the log until ctx ends.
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
				delete(m.noted, next.key) // it may be tried again
				m.mu.Unlock()
			}
		}
	}
}

// watchHealth compares the members' clocks, and logs which of them this node cannot reach. While this node leads, it
// notes which members stop answering and which answer again, and has those replaced that are stuck.
func (m *Manager) watchHealth(ctx context.Context) {
	missed := make(map[cluster.Incarnation]int) // answers in a row, of those that missed any
	lags := make(map[cluster.NodeID]lag)
	log := newContactLog()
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
		if !m.config.Node.IsLeader() || !m.config.Node.IsReady() {
			clear(missed)
			clear(lags)
			continue
		}
		m.replaceStuck(ctx, statuses, reached, lags)

		before := missed
		missed = make(map[cluster.Incarnation]int)
		for _, member := range members {
			who := cluster.Incarnation{Node: member.ID, Number: member.Incarnation}
			// This node is not asked, but may have been suspected by another leader.
			if _, answers := statuses[member.ID]; !answers && member.ID != m.config.ID {
				missed[who] = before[who] + 1
			}
			m.noteHealth(who, missed[who])
		}
	}
}

// noteHealth notes what has changed since the last incident about a node. That incident is
// replicated state. So nothing is missed if one leader suspects a node and another one gets its
// next answer, or if an incident could not be recorded.
func (m *Manager) noteHealth(who cluster.Incarnation, missed int) {
	last := m.config.Node.LastHealth(who)
	switch suspected := last.Kind == cluster.SuspicionIncident; {
	case suspected && missed == 0:
		m.noteChange(who, cluster.RecoveryIncident, "answers again")
	case !suspected && missed >= missedAnswers:
		m.noteChange(who, cluster.SuspicionIncident, "does not answer")
	}
}

// noteChange notes a suspicion or a recovery. It is recorded once after the last incident about the
// node.
func (m *Manager) noteChange(who cluster.Incarnation, kind cluster.IncidentKind, detail string) {
	last := m.config.Node.LastHealth(who)
	m.note(cluster.Incident{Kind: kind, Node: who.Node, Incarnation: who.Number, By: string(m.config.ID),
		Detail: detail}, fmt.Sprintf("%v %s %d", kind, who, last.Sequence))
}

// NoteSilentLeader notes that this node has succeeded a leader that did not answer.
func (m *Manager) NoteSilentLeader(who cluster.Incarnation, term uint64) {
	m.noteChange(who, cluster.SuspicionIncident, fmt.Sprintf("did not answer a majority while it led in term %d", term))
}

// NoteLeader notes that this node has become the leader. From now on its clock matters.
func (m *Manager) NoteLeader(term uint64) {
	m.config.Clock.Compare(m.statuses(m.config.Work), quorum.VotersOf(m.config.Node.Roster().Members))
	m.note(cluster.Incident{
		Kind: cluster.LeaderChangeIncident, Node: m.config.ID, Incarnation: m.config.Incarnation,
		By: string(m.config.ID), Detail: fmt.Sprintf("leads in term %d", term),
	}, "")
}
