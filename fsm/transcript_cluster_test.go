package fsm

import (
	"fmt"
	"strconv"
	"strings"

	"dems/cluster"
)

// stepOfCluster executes a step of a transcript if it is about the nodes themselves, and reports whether it is.
// TestTranscripts describes the steps.
func (s *transcript) stepOfCluster(words []string) bool {
	entry := cluster.Entry{}
	switch words[0] {
	case "configuration":
		s.configure(strings.Join(words[1:], " "))
		s.showIncidents(s.last.Incidents)
		return true
	case "statuses":
		for i := range s.machine.cluster.statuses {
			s.print("%s", describeStatus(&s.machine.cluster.statuses[i]))
		}
		return true
	case "incidents":
		from := uint64(0)
		if len(words) > 1 {
			from, _ = strconv.ParseUint(words[1], 10, 64)
		}
		s.showIncidents(s.machine.Incidents(from))
		return true
	case "places": // places COUNT: how many incidents the machine remembers
		s.machine.limits.incidents, _ = strconv.Atoi(words[1])
		return true
	case "node":
		id, incarnation := s.named(words[1])
		entry = cluster.Entry{Kind: cluster.RegisterNodeEntry, Registration: node(string(id), incarnation)}
	case "verdict": // verdict BY NODE [right]
		by, byIncarnation := s.named(words[1])
		of, incarnation := s.named(words[2])
		entry = cluster.Entry{Kind: cluster.VerdictEntry, Verdict: cluster.Verdict{Node: of, Incarnation: incarnation, By: by,
			ByIncarnation: byIncarnation, Index: s.index, Expected: "booked", Answered: "event_full", Time: s.now}}
		if len(words) > 3 {
			entry.Verdict.Right, entry.Verdict.Answered = true, "booked"
		}
	case "replacement": // replacement NODE [automatic]
		of, incarnation := s.named(words[1])
		entry = cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{Node: of, Incarnation: incarnation, By: "fe1",
			Cause: "It is slow.", Automatic: len(words) > 2, Time: s.now}}
	case "incident": // incident KIND NODE [BY]
		of, incarnation := s.named(words[2])
		by := "n1"
		if len(words) > 3 {
			by = words[3]
		}
		entry = cluster.Entry{Kind: cluster.IncidentEntry, Incident: cluster.Incident{Time: s.now, Node: of, Incarnation: incarnation, By: by,
			Detail: "So " + by + " says."}}
		for _, kind := range cluster.IncidentKinds() {
			if kind.String() == words[1] {
				entry.Incident.Kind = kind
			}
		}
	default:
		return false
	}
	if applied := s.apply(entry); applied.Refused != "" {
		s.print("refused: %s", applied.Refused)
	}
	s.showIncidents(s.last.Incidents)
	return true
}

// named parses a node and its incarnation, as in "n2.3". The incarnation defaults to the node's current one, or to 1
// for an unknown node.
func (s *transcript) named(word string) (cluster.NodeID, uint64) {
	id, text, found := strings.Cut(word, ".")
	incarnation := uint64(1)
	if found {
		var err error
		if incarnation, err = strconv.ParseUint(text, 10, 64); err != nil {
			s.t.Fatal(err)
		}
	} else if member := s.machine.cluster.member(cluster.NodeID(id)); member != nil {
		incarnation = member.Incarnation
	} else if known := s.machine.cluster.status(cluster.NodeID(id)); known != nil {
		incarnation = known.Incarnation
	}
	return cluster.NodeID(id), incarnation
}

func describeStatus(s *status) string {
	text := fmt.Sprintf("%s.%d %s since %d", s.Node, s.Incarnation, s.Condition, s.Since)
	if s.ByHand {
		text += ", by hand"
	}
	for _, removed := range s.removals {
		if removed != 0 {
			text += fmt.Sprintf(", removed %s", clockOf(removed))
		}
	}
	return text
}

func (s *transcript) showIncidents(incidents []cluster.Incident) {
	for i := range incidents {
		incident := &incidents[i]
		text := fmt.Sprintf("%d %s %s of %s.%d", incident.Sequence, clockOf(uint64(incident.Time.UnixMilli())), incident.Kind,
			incident.Node, incident.Incarnation)
		if incident.Count > 1 {
			text += fmt.Sprintf(" ×%d", incident.Count)
		}
		if incident.By != "" {
			text += " by " + incident.By
		}
		if incident.Index != 0 && incident.Expected != incident.Answered {
			text += fmt.Sprintf(" at %d (%s, not %s)", incident.Index, incident.Expected, incident.Answered)
		}
		s.print("%s: %s", text, incident.Detail)
	}
}

// clockOf returns how long after the beginning of the transcript a log time is.
func clockOf(milliseconds uint64) string {
	return fmt.Sprintf("+%d min", (int64(milliseconds)-testTime.UnixMilli())/60_000)
}
