package quorum

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"dems/cluster"
)

// leaderView returns the view of n1 on a healthy cluster with sites as topologyAt takes them: in "1 2+ 3- 4x", n1 has
// joined, n2 is joining, n3 is leaving, and n4 was removed. Each deviation, as in "n2 silent", changes one node.
func leaderView(sites string, deviations ...string) *View {
	topology := topologyAt(10, sites) // any log index will do
	own := statusUnder("n1", topology)
	v := &View{
		Roster: Roster{Members: own.Members, MemberStatuses: own.MemberStatuses, Topology: topology}, Self: "n1",
		Statuses: map[cluster.NodeID]cluster.NodeStatus{}, Contradicted: map[cluster.NodeID]bool{},
		Deleted: map[cluster.NodeID]bool{}, Unverified: map[cluster.NodeID]bool{},
	}
	for _, node := range topology.Nodes(cluster.Joining, cluster.Joined, cluster.Leaving) {
		v.Statuses[node] = statusUnder(node, topology)
	}

	for _, deviation := range deviations {
		node, what, _ := strings.Cut(deviation, " ")
		applyDeviation(v, cluster.NodeID(node), what)
	}
	v.Own = v.Statuses["n1"]
	delete(v.Statuses, "n1")
	return v
}

// applyDeviation makes node differ from a healthy one in the way that what describes.
func applyDeviation(v *View, node cluster.NodeID, what string) {
	status := v.Statuses[node]
	at := slices.IndexFunc(v.MemberStatuses, func(s cluster.MemberStatus) bool { return s.Node == node })

	switch what {
	case "silent":
		delete(v.Statuses, node)
		return
	case "behind": // it has not applied the topology
		status.Applied--
	case "leaderless":
		status.Leader = ""
	case "lacks history":
		status.Gaps = []string{"MTL.log"}
	case "lacks segments 1-3":
		status.Gaps = cluster.SegmentGaps([]uint64{1, 2, 3})
	case "lacks segment 2":
		status.Gaps = cluster.SegmentGaps([]uint64{2})
	case "lacks segment 7":
		status.Gaps = cluster.SegmentGaps([]uint64{7})
	case "rechecks": // it is verifying its history files, as nodes do when another is leaving
		status.Rechecking = true
	case "by hand": // an operator has asked for its replacement
		v.MemberStatuses[at].Condition, v.MemberStatuses[at].ByHand = cluster.Convicted, true
	case "empty":
		status.Fresh, status.Topology = true, cluster.Topology{}
	case "old":
		status.MaxLevel, status.Version = 0, "0.1.0"
	case "serves an old front end":
		status.Older = []cluster.FrontEndLevel{{Name: "fe1", Level: cluster.MaxLevel - 1}}
	case "contradicted": // its state differs from the majority's
		v.Contradicted[node] = true
	case "deleted": // its Raft log was deleted while it ran
		v.Deleted[node] = true
	case "unverified": // it has not said whether its Raft log is intact
		v.Unverified[node] = true
	case "nonvoter":
		v.Members = append(v.Members, cluster.Member{ID: node, Incarnation: 1, Suffrage: cluster.Nonvoter})
		v.MemberStatuses = append(v.MemberStatuses, cluster.MemberStatus{Node: node, Incarnation: 1})
	case "convicted":
		v.MemberStatuses[at].Condition = cluster.Convicted
	case "expelled": // it was removed for a replacement, and its next incarnation has not joined yet
		v.MemberStatuses[at].Condition, v.MemberStatuses[at].Incarnation = cluster.Expelled, 2
		v.Members = slices.DeleteFunc(v.Members, func(m cluster.Member) bool { return m.ID == node })
	default:
		panic("unknown deviation: " + what)
	}
	v.Statuses[node] = status
}

// Plan returns the leader's next step. A node joins or leaves only if a majority of the resulting voters is healthy,
// and has all the history that any member has. "compare" is the last step of joining: the node becomes a voter if it
// has the majority's state. In the names, "it" is the node that joins or leaves.
func TestPlanOfChanges(t *testing.T) {
	for name, test := range map[string]struct {
		view   *View
		step   string // the action, its node, and for "hand over" the next leader
		reason string // part of the reason for waiting
	}{
		"no change": {leaderView("1 2 3 4x"), "wait", ""},

		"a new node answers":        {leaderView("1 2 3 4+"), "add nonvoter n4", ""},
		"it never comes":            {leaderView("1 2 3 4+", "n4 silent"), "wait n4", "does not respond"},
		"it is still empty":         {leaderView("1 2 3 4+", "n4 empty"), "wait n4", "does not respond"},
		"it is behind":              {leaderView("1 2 3 4+", "n4 nonvoter", "n4 behind"), "wait n4", "caught up"},
		"it has caught up":          {leaderView("1 2 3 4+", "n4 nonvoter"), "compare n4", ""},
		"it joins two of three":     {leaderView("1 2 3 4+", "n4 nonvoter", "n3 silent"), "compare n4", ""},
		"its history is needed":     {leaderView("1 2+", "n2 nonvoter", "n2 lacks history"), "wait n2", "history"},
		"its history is not needed": {leaderView("1 2 3+", "n3 nonvoter", "n3 lacks history"), "compare n3", ""},
		"the voters are behind":     {leaderView("1 2 3+", "n3 nonvoter", "n2 behind"), "wait n3", "caught up"},
		"it delays no replacement":  {leaderView("1 2 3 4+", "n4 silent", "n2 convicted"), "remove n2", ""},
		"it awaits a replacement":   {leaderView("1 2 3 4+", "n2 expelled"), "wait n2", "not been emptied"},

		"a follower leaves":       {leaderView("1 2 3-"), "remove n3", ""},
		"a dead node leaves":      {leaderView("1 2 3-", "n3 silent"), "remove n3", ""},
		"the leader leaves":       {leaderView("1- 2 3"), "hand over n1 n2", ""},
		"another is silent":       {leaderView("1 2 3-", "n2 silent"), "wait n3", "healthy"},
		"another has no leader":   {leaderView("1 2 3-", "n2 leaderless"), "wait n3", "healthy"},
		"another is contradicted": {leaderView("1 2 3-", "n2 contradicted"), "wait n3", "healthy"},
		"another is convicted":    {leaderView("1 2 3-", "n2 convicted"), "remove n2", ""},
		"another is replaced":     {leaderView("1 2 3 4 5-", "n2 expelled"), "wait n5", "n2 is being replaced"},
		"it has the only history": {leaderView("1 2-", "n1 lacks history"), "wait n2", "history"},
		"nobody has the history":  {leaderView("1 2-", "n1 lacks history", "n2 lacks history"), "remove n2", ""},
		"no majority knows of it": {leaderView("1 2-", "n2 behind"), "wait n2", "has not applied"},

		"another's log is deleted":    {leaderView("1 2 3-", "n2 deleted"), "wait n3", "healthy"},
		"another's log is unverified": {leaderView("1 2 3-", "n2 unverified"), "wait n3", "healthy"},
		"the leader's log is deleted": {leaderView("1 2-", "n1 deleted"), "wait n2", "healthy"},
		"its own log is deleted":      {leaderView("1 2 3-", "n3 deleted"), "remove n3", ""},
		"wrong beside an unknown log": {leaderView("1 2 3", "n2 convicted", "n3 unverified"), "wait n2", "healthy"},
		"wrong with an unknown log":   {leaderView("1 2 3", "n2 convicted", "n2 unverified"), "remove n2", ""},

		"another checks its files":     {leaderView("1 2 3-", "n2 rechecks"), "wait n3", "verified their history"},
		"the leader checks them":       {leaderView("1 2-", "n1 rechecks"), "wait n2", "verified their history"},
		"only it checks its files":     {leaderView("1 2 3-", "n3 rechecks"), "remove n3", ""},
		"a majority has checked":       {leaderView("1 2 3 4-", "n2 rechecks"), "remove n4", ""},
		"one checks and one has a gap": {leaderView("1 2 3 4-", "n2 rechecks", "n3 lacks segment 2"), "wait n4", "verified"},
		"it is silent during a check":  {leaderView("1 2 3-", "n2 rechecks", "n3 silent"), "wait n3", "verified"},

		"all lack one segment": {leaderView("1 2-", "n1 lacks segment 2", "n2 lacks segment 2"), "remove n2", ""},
		"it has the others":    {leaderView("1 2-", "n1 lacks segments 1-3", "n2 lacks segment 2"), "wait n2", "complete history"},
		"it lacks more":        {leaderView("1 2-", "n1 lacks segment 2", "n2 lacks segments 1-3"), "remove n2", ""},
		"each lacks another":   {leaderView("1 2-", "n1 lacks segment 2", "n2 lacks segment 7"), "wait n2", "history"},

		// An operator's replacement waits until enough others have the whole history. That of a wrong node does not.
		"by hand while one fetches": {leaderView("1 2 3", "n2 by hand", "n3 lacks segment 2"), "wait n2", "[n3] do not"},
		"by hand with enough":       {leaderView("1 2 3 4 5", "n2 by hand", "n3 lacks segment 2"), "remove n2", ""},
		"by hand the fetching one":  {leaderView("1 2 3", "n2 by hand", "n2 lacks segment 2"), "remove n2", ""},
		"by hand a nonvoter": {
			leaderView("1 2 3+", "n3 nonvoter", "n3 by hand", "n2 lacks segment 2"), "remove n3", "",
		},
		"wrong while one fetches": {leaderView("1 2 3", "n2 convicted", "n3 lacks segment 2"), "remove n2", ""},
	} {
		step := Plan(test.view)
		got := strings.TrimSpace(fmt.Sprintf("%s %s %s", step.Action, step.Node, step.To))
		if got != test.step || !strings.Contains(step.Reason, test.reason) {
			t.Errorf("%s: got %+v, want %s with %q", name, step, test.step, test.reason)
		}
	}
}

// A change is still spreading while a voter responds that does not know the leader or the topology yet.
func TestIsSpreading(t *testing.T) {
	equal(t, false, leaderView("1 2 3").IsSpreading())
	equal(t, true, leaderView("1 2 3", "n2 behind").IsSpreading())
	equal(t, true, leaderView("1 2 3", "n2 leaderless").IsSpreading())
	equal(t, false, leaderView("1 2 3", "n2 silent").IsSpreading())
	equal(t, false, leaderView("1 2 3+", "n3 nonvoter", "n3 behind").IsSpreading())
}

// A step is out of date if the topology or a node's condition has changed after the index at which it was planned.
func TestOvertakes(t *testing.T) {
	v := leaderView("1 2 3-")
	planned := v.Topology.Index
	equal(t, false, v.Overtakes(&Step{Planned: planned}))
	equal(t, true, v.Overtakes(&Step{Planned: planned - 1}))

	v.MemberStatuses[1].Since = planned + 1
	equal(t, true, v.Overtakes(&Step{Planned: planned}))
	equal(t, false, v.Overtakes(&Step{Planned: planned + 1}))
}

// A majority of the other voters, including the leader, has to report the node as leaving or convicted.
func TestConfirmsRemoval(t *testing.T) {
	equal(t, true, leaderView("1 2 3-").ConfirmsRemoval("n3"))
	equal(t, true, leaderView("1 2-", "n2 silent").ConfirmsRemoval("n2"))
	equal(t, false, leaderView("1 2 3-", "n2 silent").ConfirmsRemoval("n3"))

	v := leaderView("1 2 3", "n3 convicted") // only according to the leader
	equal(t, false, v.ConfirmsRemoval("n3"))

	confirming := v.Statuses["n2"]
	confirming.MemberStatuses = v.MemberStatuses
	v.Statuses["n2"] = confirming
	equal(t, true, v.ConfirmsRemoval("n3"))
}
