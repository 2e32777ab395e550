package fsm

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// configure applies a configuration, written as "n1 n2.2 n3?": an ID, its incarnation if it is not
// the first, and a question mark for a nonvoter. It checks what must hold after every entry.
func (h *harness) configure(text string) Applied {
	h.t.Helper()
	h.index++
	applied, err := h.machine.ApplyConfiguration(h.index, h.now, configuration(text))
	if err != nil {
		h.t.Fatalf("configuration %d: %v", h.index, err)
	}
	if computed := h.machine.Recompute(); applied.StateDigest != computed || h.machine.Digest() != computed || h.machine.Index() != h.index {
		h.t.Fatalf("after configuration %d the digest is %s, its records have %s", h.index, applied.StateDigest, computed)
	}
	if err := h.machine.CheckInvariants(); err != nil {
		h.t.Fatalf("after configuration %d: %v", h.index, err)
	}
	h.last = applied
	return applied
}

func configuration(text string) []cluster.Member {
	var members []cluster.Member
	for word := range strings.FieldsSeq(text) {
		member := cluster.Member{Incarnation: 1, Suffrage: cluster.Voter, Address: "127.0.0.1:7001"}
		word, nonvoter := strings.CutSuffix(word, "?")
		if nonvoter {
			member.Suffrage = cluster.Nonvoter
		}
		id, incarnation, found := strings.Cut(word, ".")
		member.ID = cluster.NodeID(id)
		if found {
			if _, err := fmt.Sscan(incarnation, &member.Incarnation); err != nil {
				panic(err)
			}
		}
		members = append(members, member)
	}
	return members
}

// findWrong applies a verdict that a node is wrong, and returns why it was refused.
func (h *harness) findWrong(by, node cluster.NodeID) string {
	h.t.Helper()
	return h.verdict(cluster.Verdict{By: by, Node: node, Expected: "this", Answered: "that"})
}

// findRight applies a verdict that a node is right again, and returns why it was refused.
func (h *harness) findRight(by, node cluster.NodeID) string {
	h.t.Helper()
	return h.verdict(cluster.Verdict{By: by, Node: node, Right: true, Expected: "this", Answered: "this"})
}

// verdict applies a verdict by the incarnations that the members have, and returns why it was
// refused.
func (h *harness) verdict(v cluster.Verdict) string {
	h.t.Helper()
	v.Incarnation = 1
	v.ByIncarnation = 1
	v.Index = h.index
	v.Time = h.now
	for _, member := range h.machine.Members() {
		if member.ID == v.Node {
			v.Incarnation = member.Incarnation
		}
		if member.ID == v.By {
			v.ByIncarnation = member.Incarnation
		}
	}
	return h.apply(cluster.Entry{Kind: cluster.VerdictEntry, Verdict: v}).Refused
}

// The values for the parameter automatic of harness.replace.
const automatically, byOperator = true, false

// replace applies a replacement of a node's present incarnation, and returns why it was refused.
func (h *harness) replace(node cluster.NodeID, automatic bool) string {
	h.t.Helper()
	r := cluster.Replacement{Node: node, Incarnation: 1, By: "fe1", Cause: "because", Automatic: automatic, Time: h.now}
	if s := h.machine.cluster.status(node); s != nil {
		r.Incarnation = s.Incarnation
	}
	return h.apply(cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: r}).Refused
}

// statuses returns each node's ID, condition and incarnation, as in "n1 correct 1, n2 expelled 2".
func (h *harness) statuses() string {
	var all []string
	for _, s := range h.machine.MemberStatuses() {
		all = append(all, fmt.Sprintf("%s %s %d", s.Node, s.Condition, s.Incarnation))
	}
	return strings.Join(all, ", ")
}

func (h *harness) wantStatuses(want string) {
	h.t.Helper()
	if got := h.statuses(); got != want {
		h.t.Fatalf("%s; want %s", got, want)
	}
}

// happened returns the incidents of the last entry, as "verdict n2, conviction n2".
func (h *harness) happened() string {
	var all []string
	for _, incident := range h.last.Incidents {
		if incident.Sequence != h.index {
			h.t.Errorf("incident %s has sequence %d at index %d", incident.Kind, incident.Sequence, h.index)
		}
		all = append(all, incident.Kind.String()+" "+string(incident.Node))
	}
	return strings.Join(all, ", ")
}

func (h *harness) wantIncidents(want string) {
	h.t.Helper()
	if got := h.happened(); got != want {
		h.t.Fatalf("%q happened; want %q", got, want)
	}
}

// TestReplacement follows a wrong node out of the cluster and in again.
func TestReplacement(t *testing.T) {
	h := newHarness(t)
	h.configure("n3 n1 n2")
	h.wantStatuses("n1 correct 1, n2 correct 1, n3 correct 1")
	h.wantIncidents("")
	if members := h.machine.Members(); len(members) != 3 || members[0] != (cluster.Member{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter}) {
		t.Errorf("%+v", members)
	}
	if refused := h.findWrong("n1", "n2"); refused != "" {
		t.Fatal(refused)
	}
	h.wantIncidents("verdict n2")
	h.wantStatuses("n1 correct 1, n2 correct 1, n3 correct 1")
	h.findWrong("n3", "n2")
	h.wantIncidents("verdict n2, conviction n2")
	h.wantStatuses("n1 correct 1, n2 convicted 1, n3 correct 1")
	for _, step := range []struct{ members, statuses, incidents string }{
		{"n1 n2? n3", "n1 correct 1, n2 convicted 1, n3 correct 1", ""},
		{"n1 n3", "n1 correct 1, n2 expelled 2, n3 correct 1", "removal n2"},
		{"n1 n2.2? n3", "n1 correct 1, n2 rejoining 2, n3 correct 1", ""},
		{"n1 n2.2 n3", "n1 correct 1, n2 correct 2, n3 correct 1", "readdition n2"},
		{"n1 n2.2 n3", "n1 correct 1, n2 correct 2, n3 correct 1", ""},
	} {
		h.configure(step.members)
		h.wantStatuses(step.statuses)
		h.wantIncidents(step.incidents)
		h.machine = restoredFrom(t, h.machine)
	}
	if since := h.machine.MemberStatuses()[1].Since; since != h.index-1 { // the last step changed nothing
		t.Errorf("n2 is correct since %d, want %d", since, h.index-1)
	}
	// The incidents are two verdicts, the conviction, the removal and the readdition. The conviction repeats the
	// evidence that findWrong gave.
	if all := h.machine.Incidents(0); len(all) != 5 || all[2].Expected != "this" || all[2].Answered != "that" || all[2].By != "" {
		t.Errorf("%+v", all)
	}
}

// TestQuarantine replaces a node three times within an hour; the fourth time it stays out until it
// is let in by hand.
func TestQuarantine(t *testing.T) {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	convict := func() {
		h.findWrong("n1", "n2")
		h.findWrong("n3", "n2")
	}
	for incarnation := 1; incarnation <= cluster.MaxReplacementsPerHour; incarnation++ {
		h.now = h.now.Add(15 * time.Minute)
		convict()
		h.configure("n1 n3")
		h.wantIncidents("removal n2")
		h.configure(fmt.Sprintf("n1 n2.%d? n3", incarnation+1))
		h.configure(fmt.Sprintf("n1 n2.%d n3", incarnation+1))
		h.machine = restoredFrom(t, h.machine)
	}
	convict()
	h.configure("n1 n3")
	h.wantIncidents("removal n2, quarantine n2")
	h.wantStatuses("n1 correct 1, n2 quarantined 5, n3 correct 1")
	if refused := h.replace("n2", automatically); !strings.Contains(refused, "by hand") {
		t.Errorf("refused with %q", refused)
	}
	if refused := h.replace("n2", byOperator); refused != "" {
		t.Fatal(refused)
	}
	h.wantStatuses("n1 correct 1, n2 expelled 5, n3 correct 1")
	h.configure("n1 n2.5 n3")
	convict()
	h.configure("n1 n3")
	h.wantStatuses("n1 correct 1, n2 expelled 6, n3 correct 1") // the operator's replacement has reset the count
}

// TestOldReplacementsDoNotCount replaces a node at intervals of just over 20 minutes. No hour has four replacements, so
// it is never quarantined.
func TestOldReplacementsDoNotCount(t *testing.T) {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	for incarnation := 1; incarnation <= 2*cluster.MaxReplacementsPerHour; incarnation++ {
		h.now = h.now.Add(20*time.Minute + time.Millisecond)
		if refused := h.replace("n2", automatically); refused != "" {
			t.Fatal(refused)
		}
		h.configure("n1 n3")
		h.wantIncidents("removal n2")
		h.configure(fmt.Sprintf("n1 n2.%d n3", incarnation+1))
	}
}

// TestRemovalsCountWithoutLogTime removes a node before any entry has had a time.
func TestRemovalsCountWithoutLogTime(t *testing.T) {
	h := newHarness(t)
	h.now = time.UnixMilli(0)
	h.configure("n1 n2 n3")
	for incarnation, want := range []string{"removal n2", "removal n2", "removal n2", "removal n2, quarantine n2"} {
		h.replace("n2", automatically)
		h.configure("n1 n3")
		h.wantIncidents(want)
		h.configure(fmt.Sprintf("n1 n2.%d n3", incarnation+2))
	}
}

func TestInvalidConfigurationIsRefused(t *testing.T) {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	before := h.machine.Digest()
	for _, text := range []string{"n1 n1", "n1 n1.2", "N1", "n1.0"} { // two duplicates, an invalid ID, and incarnation 0
		if _, err := h.machine.ApplyConfiguration(h.index+1, h.now, configuration(text)); !errors.Is(err, cluster.ErrMalformed) {
			t.Errorf("%s: %v", text, err)
		}
	}
	if _, err := h.machine.ApplyConfiguration(h.index+1, h.now, []cluster.Member{{ID: "n1", Incarnation: 1, Suffrage: cluster.None}}); !errors.Is(err, cluster.ErrMalformed) {
		t.Error(err)
	}
	if _, err := h.machine.ApplyConfiguration(h.index, h.now, configuration("n1")); !errors.Is(err, errOutOfOrder) {
		t.Error(err)
	}
	if h.machine.Digest() != before || len(h.machine.Members()) != 3 {
		t.Error("the state has changed")
	}
}

// TestOldestStatusIsForgotten has room for four statuses. Former members lose theirs, oldest first, and members never
// do.
func TestOldestStatusIsForgotten(t *testing.T) {
	h := newHarness(t)
	h.machine.limits.registrations = 4
	h.configure("n1 n2 n3")
	h.configure("n1 n3")
	h.configure("n1 n3 n4")
	h.configure("n1 n3")
	h.configure("n1 n3 n5")
	h.wantStatuses("n1 correct 1, n3 correct 1, n4 expelled 2, n5 correct 1")
	h.configure("n1 n6 n7 n8")
	h.wantStatuses("n1 correct 1, n6 correct 1, n7 correct 1, n8 correct 1")
}

// TestIncidentsAreAnswered queries incidents, of which the oldest are forgotten.
func TestIncidentsAreAnswered(t *testing.T) {
	h := newHarness(t)
	h.machine.limits.incidents = 12 // reports get a quarter, so the last three of the five below remain
	ask := func(from uint64) (uint64, []uint64) {
		answer := h.machine.Query(&cluster.Query{Kind: cluster.IncidentsQuery, From: from})
		incidents, err := cluster.DecodeIncidents(answer.Result)
		if err != nil {
			t.Fatal(err)
		}
		sequences := []uint64{}
		for _, incident := range incidents {
			sequences = append(sequences, incident.Sequence)
		}
		return answer.Version, sequences
	}
	if version, sequences := ask(0); version != 0 || len(sequences) != 0 {
		t.Errorf("version %d, %v", version, sequences)
	}
	first := h.index + 1
	for range 5 {
		h.now = h.now.Add(repetitionPeriod) // or the reports would be merged
		if refused := h.report(cluster.SuspicionIncident); refused != "" {
			t.Fatal(refused)
		}
	}
	for from, want := range map[uint64][]uint64{0: {first + 2, first + 3, first + 4}, first + 3: {first + 3, first + 4}, first + 5: {}} {
		if version, sequences := ask(from); version != first+4 || !slices.Equal(sequences, want) {
			t.Errorf("from %d: version %d, %v", from, version, sequences)
		}
	}
}

// report applies an incident that n1 reports about incarnation 1 of n2, and returns why it was refused.
func (h *harness) report(kind cluster.IncidentKind) string {
	h.t.Helper()
	return h.apply(cluster.Entry{Kind: cluster.IncidentEntry, Incident: cluster.Incident{
		Kind: kind, Time: h.now, Node: "n2", Incarnation: 1, By: "n1", Detail: "It does not answer.",
	}}).Refused
}

// TestLastHealth finds the newest suspicion or recovery of an incarnation, whatever else happened
// to it since.
func TestLastHealth(t *testing.T) {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	want := func(kind cluster.IncidentKind, sequence uint64) {
		t.Helper()
		if last, known := h.machine.LastHealth("n2", 1, 0); known != (kind != 0) || last.Kind != kind || last.Sequence != sequence {
			t.Fatalf("%v %+v; want %v at %d", known, last, kind, sequence)
		}
	}
	wantNone := func() { t.Helper(); want(0, 0) }
	wantNone()
	h.report(cluster.LeaderChangeIncident)
	wantNone()
	h.report(cluster.SuspicionIncident)
	suspected := h.index
	want(cluster.SuspicionIncident, suspected)
	h.report(cluster.AccusationIncident)
	want(cluster.SuspicionIncident, suspected)
	h.report(cluster.RecoveryIncident)
	want(cluster.RecoveryIncident, h.index)
	if last, known := h.machine.LastHealth("n2", 1, h.index-1); !known || last.Sequence != h.index {
		t.Errorf("%v %+v", known, last)
	}
	if last, known := h.machine.LastHealth("n2", 1, h.index); known {
		t.Errorf("not after it: %+v", last)
	}
	for _, other := range []cluster.Member{{ID: "n2", Incarnation: 2}, {ID: "n3", Incarnation: 1}} {
		if last, known := h.machine.LastHealth(other.ID, other.Incarnation, 0); known {
			t.Errorf("%+v: %+v", other, last)
		}
	}
}

// TestReportsEraseNoConviction applies thousands of reports, about nodes that do not exist and
// about leader changes, after a node was convicted and replaced.
func TestReportsEraseNoConviction(t *testing.T) {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	h.findWrong("n1", "n2")
	h.findWrong("n3", "n2")
	h.configure("n1 n3")
	h.configure("n1 n2.2 n3")
	kept := h.machine.Incidents(0)
	report := func(incident cluster.Incident) {
		h.index++
		entry := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.IncidentEntry, Incident: incident})
		if _, err := h.machine.Apply(h.index, entry); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 2000 {
		name := cluster.NodeID(fmt.Sprint("x", i))
		report(cluster.Incident{Kind: cluster.AccusationIncident, Time: h.now, Node: name, Incarnation: 1, By: string(name)})
		report(cluster.Incident{Kind: cluster.AccusationIncident, Time: h.now, Node: "n1", Incarnation: uint64(i + 5), By: "fe1"})
	}
	// Neither those nodes nor those incarnations of n1 exist, so all 2 * 2000 reports are merged into one about no
	// node.
	if all := h.machine.Incidents(0); len(all) != len(kept)+1 || all[len(kept)].Count != 4000 || all[len(kept)].Node != "" {
		t.Errorf("%d incidents, then %d: the last is %+v", len(kept), len(all), all[len(all)-1])
	}
	for i := range 2000 {
		report(cluster.Incident{Kind: cluster.LeaderChangeIncident, Time: h.now.Add(time.Duration(i) * time.Hour), Node: "n1", Incarnation: 1})
	}
	if all := h.machine.Incidents(0); !slices.Equal(all[:len(kept)], kept) {
		t.Errorf("%+v are left of %+v", all[:len(kept)], kept)
	}
	h.report(cluster.NoMajorityIncident) // which checks the invariants, too
}

// TestACommandFromTheFutureQuarantinesNobody has a front end whose clock is a month ahead. If its command advanced the
// log time, that time would then stand still, and later removals would all seem to be within one hour.
func TestACommandFromTheFutureQuarantinesNobody(t *testing.T) {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	early := add("TORM0001", "seminar", "TORM100519", 3)
	early.Time = h.now.AddDate(0, 1, 0)
	h.want(dems.OK, early)
	for incarnation := 1; incarnation <= 2*cluster.MaxReplacementsPerHour; incarnation++ {
		h.now = h.now.Add(20*time.Minute + time.Millisecond) // so no hour has four removals
		h.replace("n2", automatically)
		h.configure("n1 n3")
		h.wantIncidents("removal n2")
		h.configure(fmt.Sprintf("n1 n2.%d n3", incarnation+1))
	}
}
