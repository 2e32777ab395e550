package quorum

import (
	"slices"
	"strings"
	"testing"

	"dems/cluster"
)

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

// statusUnder returns the status of a follower of n1 that has applied a topology.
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

// testimony says which nodes report which topology. Its keys are as nodeIDs takes them.
type testimony map[string]cluster.Topology

func (said testimony) statuses() map[cluster.NodeID]cluster.NodeStatus {
	statuses := make(map[cluster.NodeID]cluster.NodeStatus)
	for numbers, topology := range said {
		for _, node := range nodeIDs(numbers) {
			statuses[node] = statusUnder(node, topology)
		}
	}
	return statuses
}

// peers returns some nodes as a front end sees them. Those without a report do not answer.
func (said testimony) peers(numbers string) (peers []Peer) {
	statuses := said.statuses()
	for _, node := range nodeIDs(numbers) {
		status, answers := statuses[node]
		peers = append(peers, Peer{ID: node, Status: status, Polled: true, Answers: answers})
	}
	return peers
}

func TestOutdates(t *testing.T) {
	equal(t, false, Outdates(0, 10))
	equal(t, false, Outdates(10, 10))
	equal(t, true, Outdates(11, 10))
}

func TestConfirmedTopology(t *testing.T) {
	three, five := topologyAt(20, "1 2 3 4+"), topologyAt(30, "1 2 3 4 5")
	for name, test := range map[string]struct {
		said testimony
		want uint64
	}{
		"silence":                 {nil, 10},
		"two of three":            {testimony{"1 2": three}, 20},
		"one of three":            {testimony{"1": three}, 10},
		"a joining witness":       {testimony{"1 4": three}, 10},
		"an unlisted witness":     {testimony{"1 9": three}, 10},
		"two of five":             {testimony{"1 2": five}, 10},
		"the newer of two":        {testimony{"1 2": three, "3 4 5": five}, 30},
		"an older one":            {testimony{"1 2 3": topologyAt(9, "1 2 3")}, 10},
		"a node names itself":     {testimony{"1": topologyAt(20, "1 2x 3x")}, 10},
		"only the index is equal": {testimony{"1": three, "2": topologyAt(20, "1 2 3")}, 10},
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, test.want, Confirmed(topologyAt(10, "1 2 3"), test.said.statuses()).Index)
		})
	}
}

func TestMayEnter(t *testing.T) {
	three, alone, removed := topologyAt(20, "1 2 3 4+"), topologyAt(20, "1 4+"), topologyAt(20, "1 4x")
	foreign := topologyAt(30, "2 3")
	foreign.Cluster = cluster.ID{2}

	for name, test := range map[string]struct {
		offered cluster.Topology
		said    testimony
		want    bool
	}{
		"two of three":                 {three, testimony{"1 2": three}, true},
		"only the leader":              {three, testimony{"1": three, "2 3": topologyAt(10, "1 2 3")}, false},
		"the only node":                {alone, testimony{"1": alone}, true},
		"another node objects":         {alone, testimony{"1": alone, "2": three}, false},
		"another cluster differs":      {alone, testimony{"1": alone, "2": foreign}, true},
		"the only node has removed it": {removed, testimony{"1": removed}, false},
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, test.want, MayEnter("n4", &test.offered, test.said.statuses()))
		})
	}
}

func TestLeads(t *testing.T) {
	next := topologyAt(20, "1 4 5")
	isTrusted := func(node cluster.NodeID) bool { return node == "n1" }

	for witnesses, want := range map[string]bool{"": false, "1": true, "4": false, "4 5": true, "4 9": false} {
		leads := Leads(testimony{witnesses: next}.statuses(), isTrusted)
		got := slices.ContainsFunc(leads, func(lead cluster.Topology) bool { return lead.Equal(&next) })
		if got != want {
			t.Errorf("witnesses %q: followed is %v", witnesses, got)
		}
	}
}

func TestProveDeparture(t *testing.T) {
	for name, test := range map[string]struct {
		known, witnesses, reported string
		want                       bool
	}{
		"both others":                {"1 2 3", "2 3", "1x 2 3", true},
		"one of two others":          {"1- 2 3", "2", "1x 2 3", false},
		"two of five":                {"1 2 3 4 5", "4 5", "1x 4 5", false},
		"it is still leaving":        {"1 2 3", "2 3", "1- 2 3", false},
		"later nodes":                {"1 2 3", "4 5", "1x 2x 3 4 5", true},
		"its own log":                {"1x 2", "", "", true},
		"the last node":              {"1- 2", "2", "1x 2", true},
		"the last node is silent":    {"1- 2", "", "", false},
		"the last node, unannounced": {"1 2", "2", "1x 2", false},
		"the last node's new peers":  {"1- 2", "3 4", "1x 2 3 4", true},
		"the other has left, too":    {"1- 2 3", "3", "1x 2x 3", true},
		"both unannounced":           {"1 2 3", "3", "1x 2x 3", false},
	} {
		t.Run(name, func(t *testing.T) {
			said := testimony{test.witnesses: topologyAt(20, test.reported)}
			_, proven := ProveDeparture("n1", topologyAt(10, test.known), said.statuses())
			equal(t, test.want, proven)
		})
	}

	contradicted := testimony{"2": topologyAt(10, "1- 2 3"), "3": topologyAt(20, "1x 2x 3")}
	_, proven := ProveDeparture("n1", topologyAt(10, "1- 2 3"), contradicted.statuses())
	equal(t, false, proven)
}

func TestIsDouble(t *testing.T) {
	for name, test := range map[string]struct {
		own, theirs string
		cluster     byte
		callers     int
		want        bool
	}{
		"two callers":                {"1", "1 2 3", 2, 2, true},
		"one caller":                 {"1", "1 2 3", 2, 1, false},
		"callers of its own cluster": {"1", "1 2 3", 1, 2, false},
		"it has not joined theirs":   {"1", "1+ 2 3", 2, 2, false},
		"it has had a peer":          {"1 4x", "1 2 3", 2, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			own, theirs := topologyAt(10, test.own), topologyAt(20, test.theirs)
			theirs.Cluster = cluster.ID{test.cluster}
			equal(t, test.want, IsDouble(&own, slices.Repeat([]cluster.Topology{theirs}, test.callers)))
		})
	}
}

func TestIsAstray(t *testing.T) {
	known := topologyAt(10, "1 2 3- 4+ 5x")
	for strangers, want := range map[string]bool{"": false, "2": false, "2 3": true, "2 4 5 9": false} {
		if IsAstray(&known, nodeIDs(strangers)) != want {
			t.Errorf("strangers %q: want %v", strangers, want)
		}
	}
	equal(t, false, IsAstray(&cluster.Topology{}, nodeIDs("2 3")))
}

func TestElectorate(t *testing.T) {
	known, flags := topologyAt(10, "1x 2 3- 4 5+"), nodeIDs("3 1")

	equal(t, nodeIDs("1 2 3"), Electorate("n2", flags, &cluster.Topology{}))
	equal(t, nodeIDs("2 3 4"), Electorate("n2", flags, &known))
	equal(t, nodeIDs("2 3 4 5"), Electorate("n5", flags, &known))
}

func TestNewerTopology(t *testing.T) {
	grown, moved, alone := topologyAt(20, "1 2 3 4"), topologyAt(20, "1x 2x 3x 4 5 6"), topologyAt(20, "1 2x")
	foreign := grown
	foreign.Cluster = cluster.ID{2}

	for name, test := range map[string]struct {
		known string
		said  testimony
		spoil func(first *Peer)
		want  bool
	}{
		"a majority of the voters":  {"1 2 3", testimony{"1 2": grown}, nil, true},
		"a voter and a new node":    {"1 2 3", testimony{"1 4": grown}, nil, false},
		"the known topology":        {"1 2 3", testimony{"1 2": topologyAt(10, "1 2 3")}, nil, false},
		"different topologies":      {"1 2 3", testimony{"1": grown, "2": topologyAt(20, "1 2 3 4-")}, nil, false},
		"another cluster":           {"1 2 3", testimony{"1 2 3 4": foreign}, nil, false},
		"a node names itself":       {"1 2 3", testimony{"1": alone}, nil, false},
		"a majority of new voters":  {"1 2 3", testimony{"4 5": moved}, nil, true},
		"one new voter":             {"1 2 3", testimony{"4": moved}, nil, false},
		"two of five may be wrong":  {"1 2 3 4 5", testimony{"4 5": moved}, nil, false},
		"two of four may not":       {"1 2 3 4", testimony{"5 6": moved}, nil, true},
		"three of five may not":     {"1 2 3 4 5", testimony{"4 5 6": moved}, nil, true},
		"the other of two leaves":   {"1 2", testimony{"1": alone, "2": topologyAt(15, "1 2-")}, nil, true},
		"the other of two does not": {"1 2", testimony{"1": alone, "2": topologyAt(10, "1 2")}, nil, false},
		"a former answer":           {"1 2 3", testimony{"1 2": grown}, func(p *Peer) { p.Answers = false }, false},
		"a node that is not ready": {
			"1 2 3", testimony{"1 2": grown}, func(p *Peer) { p.Status.Ready = false }, false,
		},
		"members of another time": {"1", testimony{"1": grown}, func(p *Peer) { p.Status.Configuration-- }, false},
		"a later incarnation":     {"1 2 3", testimony{"1 2": grown}, func(p *Peer) { p.Status.Incarnation++ }, true},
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
			peers := testimony{"1": topologyAt(20, test.reported), "2": topologyAt(15, test.lastOfN2)}.peers("1 2 3")
			peers[1].Answers = false

			_, found := known.Newer(peers)
			equal(t, test.want, found)
		})
	}
}

func TestHearsayIsNoElectorate(t *testing.T) {
	peers := testimony{"1": topologyAt(10, "1 2 3")}.peers("1 2 3")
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
	peers := testimony{"3 4 5": foreign, "1 2": own}.peers("3 1 2 4 5")
	peers[3].Hearsay, peers[4].Hearsay = true, true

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
			peers := testimony{"1 2 3": reported}.peers("1 2 3")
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
		Self:   "n1", Statuses: testimony{"2 3": topologyAt(19, "1 2 3")}.statuses(),
	}
	equal(t, Wait, Plan(&view).Action)

	view.Statuses = testimony{"2 3": own.Topology}.statuses()
	equal(t, Remove, Plan(&view).Action)
}
