package quorum

import (
	"testing"
	"time"

	"dems/cluster"
)

func TestLeader(t *testing.T) {
	now := time.Unix(1000, 0)
	long, lately, justNow := now.Add(-time.Minute), now.Add(-time.Second), now.Add(-time.Millisecond)
	type said struct {
		leader  cluster.NodeID
		term    uint64
		gone    bool
		failed  time.Time
		proven  bool
		unasked bool
	}
	for name, test := range map[string]struct {
		nodes []said
		want  cluster.NodeID
		term  uint64
	}{
		"nobody knows":              {[]said{{}, {}, {}}, "", 0},
		"nobody answers":            {[]said{{leader: "n1", gone: true}, {leader: "n1", gone: true}}, "", 0},
		"all agree":                 {[]said{{leader: "n2", term: 5}, {leader: "n2", term: 5}, {leader: "n2", term: 5}}, "n2", 5},
		"one lies about the term":   {[]said{{leader: "n2", term: 5}, {leader: "n2", term: 5}, {leader: "n2", term: 1 << 60}}, "n2", 5},
		"one claims it":             {[]said{{leader: "n1", term: 5}, {leader: "n1", term: 5}, {leader: "n3", term: 1 << 60}}, "n1", 5},
		"a stranger":                {[]said{{leader: "x", term: 5}, {leader: "x", term: 5}, {leader: "n3", term: 5}}, "n3", 5},
		"claims are equal":          {[]said{{leader: "n1", term: 5}, {leader: "n2", term: 6}, {}}, "n2", 6},
		"a claim that failed":       {[]said{{leader: "n1", term: 5}, {leader: "n2", term: 6, failed: lately}, {}}, "n1", 5},
		"the first of which failed": {[]said{{leader: "n1", term: 6, failed: lately}, {leader: "n2", term: 5}, {}}, "n2", 5},
		"one that failed long ago":  {[]said{{leader: "n1", term: 5}, {leader: "n2", term: 6, failed: long}, {}}, "n2", 6},
		"both failed":               {[]said{{leader: "n1", term: 5, failed: lately}, {leader: "n2", term: 6, failed: justNow}, {}}, "n1", 5},
		"one has led":               {[]said{{leader: "n1", term: 5, proven: true}, {leader: "n2", term: 6}, {}}, "n1", 5},
		"the only one, that failed": {[]said{{leader: "n1", term: 5, failed: justNow}, {}, {}}, "n1", 5},
		"a majority's, that failed": {
			[]said{{leader: "n1", term: 5, failed: justNow}, {leader: "n1", term: 5}, {leader: "n3", term: 6}}, "n1", 5,
		},
		"a claim, and one not asked yet":  {[]said{{leader: "n1", term: 9}, {}, {gone: true, unasked: true}}, "", 0},
		"a majority's, one not asked yet": {[]said{{leader: "n1", term: 9}, {leader: "n1", term: 9}, {gone: true, unasked: true}}, "n1", 9},
		"a claim of one that is gone":     {[]said{{leader: "n1", term: 9, gone: true}, {leader: "n2", term: 5}, {}}, "n2", 5},
	} {
		t.Run(name, func(t *testing.T) {
			var peers []Peer
			for i, s := range test.nodes {
				id := cluster.NodeID([]string{"n1", "n2", "n3"}[i])
				peers = append(peers, Peer{
					ID: id, Status: cluster.NodeStatus{ID: id, Leader: s.leader, Term: s.term}, Polled: !s.unasked, Answers: !s.gone,
					Proven: s.proven, Failed: s.failed,
				})
			}
			var configuration Configuration
			if leader, term := configuration.Leader(peers, now); leader != test.want || term != test.term {
				t.Errorf("got %q in term %d, want %q in %d", leader, term, test.want, test.term)
			}
		})
	}
}

// reporting returns peers n1, n2 and so on that report configurations as texts have them: index and
// voters, "" for a peer that is gone.
func reporting(texts ...string) []Peer {
	peers := make([]Peer, len(texts))
	for i, text := range texts {
		id := cluster.NodeID("n" + string(rune('1'+i)))
		status := cluster.NodeStatus{ID: id, Incarnation: 1}
		if text != "" {
			status.Configuration, status.Members = uint64(text[0]-'0'), voters(int(text[1]-'0'))
		}
		peers[i] = Peer{ID: id, Status: status, Polled: true, Answers: text != ""}
	}
	return peers
}

func TestNewerConfiguration(t *testing.T) {
	three := Configuration{Index: 5, Members: voters(3)}
	for name, test := range map[string]struct {
		known Configuration
		peers []Peer
		want  uint64 // 0: none
	}{
		"the first":                   {Configuration{}, reporting("13", "13", ""), 1},
		"one alone says so":           {Configuration{}, reporting("13", "", ""), 0},
		"a newer one":                 {three, reporting("73", "73", "53"), 7},
		"a newer one by one node":     {three, reporting("93", "53", "53"), 0},
		"an old one":                  {three, reporting("43", "43", "43"), 0},
		"different ones of one index": {three, reporting("73", "74", "53"), 0},
		"confirmed by a node outside": {three, reporting("74", "53", "53", "74"), 0},
	} {
		if got, found := test.known.Newer(test.peers); got.Index != test.want || found != (test.want != 0) {
			t.Errorf("%s: %d, want %d", name, got.Index, test.want)
		}
	}
}

// TestShortOfResource shows that a resource counts as used up only if a majority of the voters says
// so.
func TestShortOfResource(t *testing.T) {
	c := Configuration{Index: 5, Members: voters(3)}
	peers := reporting("53", "53", "53")
	for i, want := range []string{"", "disk", "disk"} {
		peers[i].Status.Short = "disk"
		if got := c.Short(peers); got != want {
			t.Errorf("%d say so: %q, want %q", i+1, got, want)
		}
	}
	for i, want := range []string{"disk", cluster.LogDisk, cluster.LogDisk} {
		peers[i].Status.Short = cluster.LogDisk
		if got := c.Short(peers); got != want {
			t.Errorf("%d have none for logs: %q, want %q", i+1, got, want)
		}
	}
	peers[0].Answers = false
	peers[1].Status.Incarnation = 2
	if got := c.Short(peers); got != "" {
		t.Errorf("one voter says so: %q", got)
	}
}

// TestShortOfDiskOneAfterAnother has disks of different sizes, of which the smallest has stopped its node.
func TestShortOfDiskOneAfterAnother(t *testing.T) {
	c := Configuration{Index: 5, Members: voters(3)}
	peers := reporting("53", "53", "53")
	peers[0].Status.Short = cluster.LogDisk
	if got := c.Short(peers); got != "" {
		t.Errorf("while two have room: %q", got)
	}

	peers[0].Answers = false
	for short, want := range map[string]string{"": "", "disk": "", cluster.LogDisk: "disk"} {
		peers[1].Status.Short = short
		if got := c.Short(peers); got != want {
			t.Errorf("the next is short of %q: %q, want %q", short, got, want)
		}
	}
}

// TestCondition has nodes report the condition of n3.
func TestCondition(t *testing.T) {
	c := Configuration{Index: 5, Members: voters(3)}
	peers := reporting("53", "53", "53")
	report := func(node int, condition cluster.Condition) {
		peers[node-1].Status.MemberStatuses = []cluster.MemberStatus{{Node: "n3", Incarnation: 1, Condition: condition, Since: uint64(node)}}
	}
	want := func(condition cluster.Condition) {
		t.Helper()
		if got := c.Condition(peers, "n3"); got != condition {
			t.Errorf("%s, want %s", got, condition)
		}
	}
	want(cluster.Correct)
	report(1, cluster.Convicted)
	want(cluster.Correct)
	report(2, cluster.Convicted)
	want(cluster.Convicted)
	peers[1].Status.Incarnation = 2 // not the incarnation that is a voter
	want(cluster.Correct)
	report(3, cluster.Convicted)
	want(cluster.Convicted)
	peers[0].Answers = false
	want(cluster.Correct)
}

// TestVoterDiesJustAfterAReplacement has a server at level 1 that has missed the return of n1, and then n2 dies.
func TestVoterDiesJustAfterAReplacement(t *testing.T) {
	voter := func(id cluster.NodeID, incarnation uint64) cluster.Member {
		return cluster.Member{ID: id, Incarnation: incarnation, Suffrage: cluster.Voter}
	}
	known := Configuration{Index: 5, Members: []cluster.Member{voter("n2", 1), voter("n3", 1)}}
	reporting := func(id cluster.NodeID) Peer {
		return Peer{ID: id, Polled: true, Answers: true, Status: cluster.NodeStatus{
			ID: id, Ready: true, Configuration: 9,
			Members: []cluster.Member{voter("n1", 2), voter("n2", 1), voter("n3", 1)},
		}}
	}
	silent := func(id cluster.NodeID) Peer { return Peer{ID: id, Polled: true} }

	for name, test := range map[string]struct {
		peers      []Peer
		isFollowed bool
	}{
		"both others report it": {[]Peer{reporting("n1"), silent("n2"), reporting("n3")}, true},
		"only the known voter":  {[]Peer{silent("n1"), silent("n2"), reporting("n3")}, false},
		"only the new voter":    {[]Peer{reporting("n1"), silent("n2"), silent("n3")}, false},
	} {
		if _, found := known.Newer(test.peers); found != test.isFollowed {
			t.Errorf("%s: followed: %t", name, found)
		}
	}
}
