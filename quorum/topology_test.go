package quorum

import (
	"slices"
	"strings"
	"testing"

	"dems/cluster"
)

// In these tests, a server knows the topology at log index 10, and others report later ones. A witness is a voter of a
// topology that reports it.

// nodeIDs turns "1 2" into n1 and n2.
func nodeIDs(numbers string) (ids []cluster.NodeID) {
	for number := range strings.FieldsSeq(numbers) {
		ids = append(ids, cluster.NodeID("n"+number))
	}
	return ids
}

// topologyAt returns a topology. In "1 2+ 3- 4x", n1 has joined, n2 joins, n3 leaves, and n4 is removed.
func topologyAt(index uint64, sites string) cluster.Topology {
	phases := map[string]cluster.Phase{
		"": cluster.Joined, "+": cluster.Joining, "-": cluster.Leaving, "x": cluster.Removed,
	}

	topology := cluster.Topology{Level: cluster.Level2, Cluster: cluster.ID{1}, Index: index}
	for site := range strings.FieldsSeq(sites) {
		number := strings.TrimRight(site, "+-x")
		topology.Sites = append(topology.Sites, cluster.Site{
			Node: cluster.NodeID("n" + number), Phase: phases[site[len(number):]], Address: "n" + number + ":7000",
		})
	}
	return topology
}

// statusUnder returns the status of node as a healthy follower of n1 that has applied topology.
func statusUnder(node cluster.NodeID, topology cluster.Topology) cluster.NodeStatus {
	status := cluster.NodeStatus{
		ID: node, Incarnation: 1, Ready: true, Leader: "n1", MaxLevel: cluster.MaxLevel,
		Topology: topology, Configuration: topology.Index, Applied: topology.Index,
	}
	for _, voter := range topology.Nodes(cluster.Joined, cluster.Leaving) {
		status.Members = append(status.Members, cluster.Member{ID: voter, Incarnation: 1, Suffrage: cluster.Voter})
		status.MemberStatuses = append(status.MemberStatuses, cluster.MemberStatus{Node: voter, Incarnation: 1})
	}
	return status
}

// topologyReports says which nodes report which topology. Its keys are as nodeIDs takes them.
type topologyReports map[string]cluster.Topology

func (said topologyReports) statuses() map[cluster.NodeID]cluster.NodeStatus {
	statuses := make(map[cluster.NodeID]cluster.NodeStatus)
	for numbers, topology := range said {
		for _, node := range nodeIDs(numbers) {
			statuses[node] = statusUnder(node, topology)
		}
	}
	return statuses
}

// peers returns the nodes in numbers, such as "1 2", as a front end sees them. Those without a report do not answer.
func (said topologyReports) peers(numbers string) (peers []Peer) {
	statuses := said.statuses()
	for _, node := range nodeIDs(numbers) {
		status, answers := statuses[node]
		peers = append(peers, Peer{ID: node, Status: status, Polled: true, Answers: answers})
	}
	return peers
}

// An answer that was given under a later topology shows that the known one is out of date.
func TestOutdates(t *testing.T) {
	const known = 10
	equal(t, false, Outdates(0, known))
	equal(t, false, Outdates(known, known))
	equal(t, true, Outdates(known+1, known))
}

// A newer topology is adopted if a majority of its own voters reports it, and at least two.
func TestConfirmedTopology(t *testing.T) {
	three, five := topologyAt(20, "1 2 3 4+"), topologyAt(30, "1 2 3 4 5")
	for name, test := range map[string]struct {
		said topologyReports
		want uint64 // the index of the result; 10 if the known topology stays
	}{
		"silence":                 {nil, 10},
		"two of three":            {topologyReports{"1 2": three}, 20},
		"one of three":            {topologyReports{"1": three}, 10},
		"a joining witness":       {topologyReports{"1 4": three}, 10},
		"an unlisted witness":     {topologyReports{"1 9": three}, 10},
		"two of five":             {topologyReports{"1 2": five}, 10},
		"the newer of two":        {topologyReports{"1 2": three, "3 4 5": five}, 30},
		"an older one":            {topologyReports{"1 2 3": topologyAt(9, "1 2 3")}, 10},
		"a node names itself":     {topologyReports{"1": topologyAt(20, "1 2x 3x")}, 10},
		"only the index is equal": {topologyReports{"1": three, "2": topologyAt(20, "1 2 3")}, 10},
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, test.want, Confirmed(topologyAt(10, "1 2 3"), test.said.statuses()).Index)
		})
	}
}

// The empty node n4 accepts the topology that the leader n1 offers if a majority of its voters reports it. A sole voter
// is believed unless a node of the same cluster objects, but never about the removal of n4.
func TestMayEnter(t *testing.T) {
	three := topologyAt(20, "1 2 3 4+")
	alone := topologyAt(20, "1 4+")
	removed := topologyAt(20, "1 4x")
	foreign := topologyAt(30, "2 3")
	foreign.Cluster = cluster.ID{2}

	for name, test := range map[string]struct {
		offered cluster.Topology
		said    topologyReports
		want    bool
	}{
		"two of three":                 {three, topologyReports{"1 2": three}, true},
		"only the leader":              {three, topologyReports{"1": three, "2 3": topologyAt(10, "1 2 3")}, false},
		"the only node":                {alone, topologyReports{"1": alone}, true},
		"another node objects":         {alone, topologyReports{"1": alone, "2": three}, false},
		"another cluster differs":      {alone, topologyReports{"1": alone, "2": foreign}, true},
		"the only node has removed it": {removed, topologyReports{"1": removed}, false},
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, test.want, MayEnter("n4", &test.offered, test.said.statuses()))
		})
	}
}

// Leads returns the topologies in which a node looks for its peers after it has missed changes: those that a trusted
// node or two witnesses report.
func TestLeads(t *testing.T) {
	next := topologyAt(20, "1 4 5")
	isTrusted := func(node cluster.NodeID) bool { return node == "n1" }

	for witnesses, want := range map[string]bool{"": false, "1": true, "4": false, "4 5": true, "4 9": false} {
		leads := Leads(topologyReports{witnesses: next}.statuses(), isTrusted)
		got := slices.ContainsFunc(leads, func(lead cluster.Topology) bool { return lead.Equal(&next) })
		if got != want {
			t.Errorf("witnesses %q: followed is %v", witnesses, got)
		}
	}
}

// n1 believes that it was removed permanently if a confirmed topology says so. The report of the only remaining node is
// enough only if n1 knew that it was leaving.
func TestProveDeparture(t *testing.T) {
	for name, test := range map[string]struct {
		known, witnesses, reported string
		want                       bool
	}{
		"both others":                {known: "1 2 3", witnesses: "2 3", reported: "1x 2 3", want: true},
		"one of two others":          {known: "1- 2 3", witnesses: "2", reported: "1x 2 3", want: false},
		"two of five":                {known: "1 2 3 4 5", witnesses: "4 5", reported: "1x 4 5", want: false},
		"it is still leaving":        {known: "1 2 3", witnesses: "2 3", reported: "1- 2 3", want: false},
		"later nodes":                {known: "1 2 3", witnesses: "4 5", reported: "1x 2x 3 4 5", want: true},
		"its own log":                {known: "1x 2", want: true},
		"the last node":              {known: "1- 2", witnesses: "2", reported: "1x 2", want: true},
		"the last node is silent":    {known: "1- 2", want: false},
		"the last node, unannounced": {known: "1 2", witnesses: "2", reported: "1x 2", want: false},
		"the last node's new peers":  {known: "1- 2", witnesses: "3 4", reported: "1x 2 3 4", want: true},
		"the other has left, too":    {known: "1- 2 3", witnesses: "3", reported: "1x 2x 3", want: true},
		"both unannounced":           {known: "1 2 3", witnesses: "3", reported: "1x 2x 3", want: false},
	} {
		t.Run(name, func(t *testing.T) {
			said := topologyReports{test.witnesses: topologyAt(20, test.reported)}
			_, proven := ProveDeparture("n1", topologyAt(10, test.known), said.statuses())
			equal(t, test.want, proven)
		})
	}

	// n3 claims to be the only remaining node, but n2 says that it is still a member.
	contradicted := topologyReports{"2": topologyAt(10, "1- 2 3"), "3": topologyAt(20, "1x 2x 3")}
	_, proven := ProveDeparture("n1", topologyAt(10, "1- 2 3"), contradicted.statuses())
	equal(t, false, proven)
}

// A node is a double if it has bootstrapped a cluster alone, instead of joining the one that it belongs to. That shows
// when two nodes of another cluster call it as one of their members.
func TestIsDouble(t *testing.T) {
	for name, test := range map[string]struct {
		own, theirs string
		cluster     byte // the callers' cluster ID; the node's own is 1
		callers     int
		want        bool
	}{
		"two callers":                {own: "1", theirs: "1 2 3", cluster: 2, callers: 2, want: true},
		"one caller":                 {own: "1", theirs: "1 2 3", cluster: 2, callers: 1, want: false},
		"callers of its own cluster": {own: "1", theirs: "1 2 3", cluster: 1, callers: 2, want: false},
		"it has not joined theirs":   {own: "1", theirs: "1+ 2 3", cluster: 2, callers: 2, want: false},
		"it has had a peer":          {own: "1 4x", theirs: "1 2 3", cluster: 2, callers: 2, want: false},
	} {
		t.Run(name, func(t *testing.T) {
			own, theirs := topologyAt(10, test.own), topologyAt(20, test.theirs)
			theirs.Cluster = cluster.ID{test.cluster}
			equal(t, test.want, IsDouble(&own, slices.Repeat([]cluster.Topology{theirs}, test.callers)))
		})
	}
}

// A node is astray, that is, started with the wrong data directory, if a majority of its voters (here n1 to n3)
// responds as strangers: nodes of another cluster.
func TestIsAstray(t *testing.T) {
	known := topologyAt(10, "1 2 3- 4+ 5x")
	for strangers, want := range map[string]bool{"": false, "2": false, "2 3": true, "2 4 5 9": false} {
		if IsAstray(&known, nodeIDs(strangers)) != want {
			t.Errorf("strangers %q: want %v", strangers, want)
		}
	}
	equal(t, false, IsAstray(&cluster.Topology{}, nodeIDs("2 3")))
}

// The electorate is the nodes whose majority proves a node's removal: that node itself, and the topology's voters or,
// without a topology, the configured peers.
func TestElectorate(t *testing.T) {
	known, configured := topologyAt(10, "1x 2 3- 4 5+"), nodeIDs("3 1")

	equal(t, nodeIDs("1 2 3"), Electorate("n2", configured, &cluster.Topology{}))
	equal(t, nodeIDs("2 3 4"), Electorate("n2", configured, &known))
	equal(t, nodeIDs("2 3 4 5"), Electorate("n5", configured, &known))
}

// A front end adopts a topology that a majority of the known voters reports. A majority of the new voters will also do,
// if they are more than could be wrong among the known ones.
func TestNewerTopology(t *testing.T) {
	grown := topologyAt(20, "1 2 3 4")
	moved := topologyAt(20, "1x 2x 3x 4 5 6")
	alone := topologyAt(20, "1 2x")
	foreign := grown
	foreign.Cluster = cluster.ID{2}

	for name, test := range map[string]struct {
		known string
		said  topologyReports
		spoil func(first *Peer)
		want  bool
	}{
		"a majority of the voters":  {known: "1 2 3", said: topologyReports{"1 2": grown}, want: true},
		"a voter and a new node":    {known: "1 2 3", said: topologyReports{"1 4": grown}, want: false},
		"the known topology":        {known: "1 2 3", said: topologyReports{"1 2": topologyAt(10, "1 2 3")}, want: false},
		"different topologies":      {known: "1 2 3", said: topologyReports{"1": grown, "2": topologyAt(20, "1 2 3 4-")}, want: false},
		"another cluster":           {known: "1 2 3", said: topologyReports{"1 2 3 4": foreign}, want: false},
		"a node names itself":       {known: "1 2 3", said: topologyReports{"1": alone}, want: false},
		"a majority of new voters":  {known: "1 2 3", said: topologyReports{"4 5": moved}, want: true},
		"one new voter":             {known: "1 2 3", said: topologyReports{"4": moved}, want: false},
		"two of five may be wrong":  {known: "1 2 3 4 5", said: topologyReports{"4 5": moved}, want: false},
		"two of four may not":       {known: "1 2 3 4", said: topologyReports{"5 6": moved}, want: true},
		"three of five may not":     {known: "1 2 3 4 5", said: topologyReports{"4 5 6": moved}, want: true},
		"the other of two leaves":   {known: "1 2", said: topologyReports{"1": alone, "2": topologyAt(15, "1 2-")}, want: true},
		"the other of two does not": {known: "1 2", said: topologyReports{"1": alone, "2": topologyAt(10, "1 2")}, want: false},
		"a former answer": {
			known: "1 2 3",
			said:  topologyReports{"1 2": grown},
			spoil: func(p *Peer) { p.Answers = false },
			want:  false,
		},
		"a node that is not ready": {
			known: "1 2 3",
			said:  topologyReports{"1 2": grown},
			spoil: func(p *Peer) { p.Status.Ready = false },
			want:  false,
		},
		"members of another time": {
			known: "1",
			said:  topologyReports{"1": grown},
			spoil: func(p *Peer) { p.Status.Configuration-- },
			want:  false,
		},
		"a later incarnation": {
			known: "1 2 3",
			said:  topologyReports{"1 2": grown},
			spoil: func(p *Peer) { p.Status.Incarnation++ },
			want:  true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			before := statusUnder("n1", topologyAt(10, test.known))
			known := Configuration{Index: 10, Members: before.Members, Topology: before.Topology}
			peers := test.said.peers("1 2 3 4 5 6")
			if test.spoil != nil {
				test.spoil(&peers[0])
			}

			next, found := known.Newer(peers)
			if found != test.want || found && (next.Index != 20 || next.Topology.Index != 20) {
				t.Errorf("got %+v, %v", next, found)
			}
		})
	}
}

// TestRemovalOnTheWordOfOneVoter has n1 report a topology that n2 never confirms, because n2 has stopped. That is enough
// only if they are the only voters, the topology removes n2, and n2 had said that it was leaving or removed.
func TestRemovalOnTheWordOfOneVoter(t *testing.T) {
	for name, test := range map[string]struct {
		known, lastOfN2, reported string
		want                      bool
	}{
		"n2 was leaving":            {"1 2", "1 2-", "1 2x", true},
		"n2 knew of its removal":    {"1 2", "1 2x", "1 2x", true},
		"n2 announced nothing":      {"1 2", "1 2", "1 2x", false},
		"n2 was joining":            {"1 2", "1 2+", "1 2x", false},
		"n2 said that n1 leaves":    {"1 2", "1- 2", "1 2x", false},
		"n2 is not removed yet":     {"1 2", "1 2-", "1 2-", false},
		"n2 stays, and n3 is added": {"1 2", "1 2-", "1 2 3", false},
		"n3 could confirm it":       {"1 2 3", "1 2- 3", "1 2x 3", false},
	} {
		t.Run(name, func(t *testing.T) {
			before := statusUnder("n1", topologyAt(10, test.known))
			known := Configuration{Index: 10, Members: before.Members, Topology: before.Topology}
			peers := topologyReports{"1": topologyAt(20, test.reported), "2": topologyAt(15, test.lastOfN2)}.peers("1 2 3")
			peers[1].Answers = false

			_, found := known.Newer(peers)
			equal(t, test.want, found)
		})
	}
}

// Before a front end knows the voters, it needs a majority of its configured nodes. Those whose addresses it has only
// from another node (Hearsay) do not count, so without them n1 alone is the majority.
func TestHearsayIsNoElectorate(t *testing.T) {
	peers := topologyReports{"1": topologyAt(10, "1 2 3")}.peers("1 2 3")
	_, found := new(Configuration).Newer(peers)
	equal(t, false, found)

	peers[1].Hearsay, peers[2].Hearsay = true, true
	_, found = new(Configuration).Newer(peers)
	equal(t, true, found)
}

// TestOneAddressLeadsToNoOtherCluster gives a starting front end a node of another cluster, which
// names its own peers.
func TestOneAddressLeadsToNoOtherCluster(t *testing.T) {
	own, foreign := topologyAt(10, "1 2 3"), topologyAt(99, "3 4 5")
	foreign.Cluster = cluster.ID{2}
	peers := topologyReports{"3 4 5": foreign, "1 2": own}.peers("3 1 2 4 5")
	peers[3].Hearsay, peers[4].Hearsay = true, true // n4 and n5

	next, _ := new(Configuration).Newer(peers)
	equal(t, own.Cluster, next.Topology.Cluster)
}

// TestMayBelongTo has a server that knows no cluster ID yet, and to which n1 and n2 report one.
func TestMayBelongTo(t *testing.T) {
	reported := topologyAt(10, "1 2 3")
	for name, test := range map[string]struct {
		change func(third *Peer)
		want   bool
	}{
		"n3 agrees":                 {func(*Peer) {}, true},
		"n3 is of another cluster":  {func(p *Peer) { p.Status.Topology.Cluster = cluster.ID{2} }, false},
		"n3 has not been asked yet": {func(p *Peer) { *p = Peer{} }, false},
		"n3 is empty":               {func(p *Peer) { p.Status = cluster.NodeStatus{} }, true},
		"n3 no longer answers":      {func(p *Peer) { p.Answers, p.Status.Topology.Cluster = false, cluster.ID{2} }, true},
	} {
		t.Run(name, func(t *testing.T) {
			peers := topologyReports{"1 2 3": reported}.peers("1 2 3")
			test.change(&peers[2])
			equal(t, test.want, new(Configuration).MayBelongTo(peers, &reported))
		})
	}
}

// TestLeavingNodeGetsNoVote removes a node in the middle of its replacement. While the removal waits
// for n2, the replacement must not go on.
func TestLeavingNodeGetsNoVote(t *testing.T) {
	own := statusUnder("n1", topologyAt(20, "1 2 3-"))
	own.Members[2].Suffrage, own.MemberStatuses[2].Condition = cluster.Nonvoter, cluster.Rejoining
	view := View{
		Roster: Roster{Members: own.Members, MemberStatuses: own.MemberStatuses, Topology: own.Topology},
		Self:   "n1", Statuses: topologyReports{"2 3": topologyAt(19, "1 2 3")}.statuses(), // they have not applied the removal yet
	}
	equal(t, Wait, Plan(&view).Action)

	view.Statuses = topologyReports{"2 3": own.Topology}.statuses()
	equal(t, Remove, Plan(&view).Action)
}
