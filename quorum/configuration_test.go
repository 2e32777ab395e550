package quorum

import (
	"testing"
	"time"

	"dems/cluster"
)

// Leader picks the node that most voters report as their leader. Among equals it prefers one whose last proposal has
// succeeded, and then the higher term. A node without a majority is avoided for leaderMemory after it has failed to
// lead.
func TestLeader(t *testing.T) {
	now := time.Unix(1000, 0)
	longAgo := now.Add(-time.Minute)
	lately := now.Add(-time.Second)
	justNow := now.Add(-time.Millisecond)
	type report struct {
		leader  cluster.NodeID // whom the node reports as the leader, and in which term
		term    uint64
		gone    bool      // it has not responded to the last poll
		failed  time.Time // when it last failed to lead
		proven  bool      // a majority has applied its last proposal
		unasked bool      // it has not been polled yet
	}
	for name, test := range map[string]struct {
		nodes []report // of n1, n2 and n3
		want  cluster.NodeID
		term  uint64
	}{
		"nobody knows":              {[]report{{}, {}, {}}, "", 0},
		"nobody answers":            {[]report{{leader: "n1", gone: true}, {leader: "n1", gone: true}}, "", 0},
		"all agree":                 {[]report{{leader: "n2", term: 5}, {leader: "n2", term: 5}, {leader: "n2", term: 5}}, "n2", 5},
		"one lies about the term":   {[]report{{leader: "n2", term: 5}, {leader: "n2", term: 5}, {leader: "n2", term: 1 << 60}}, "n2", 5},
		"one claims it":             {[]report{{leader: "n1", term: 5}, {leader: "n1", term: 5}, {leader: "n3", term: 1 << 60}}, "n1", 5},
		"a stranger":                {[]report{{leader: "x", term: 5}, {leader: "x", term: 5}, {leader: "n3", term: 5}}, "n3", 5},
		"claims are equal":          {[]report{{leader: "n1", term: 5}, {leader: "n2", term: 6}, {}}, "n2", 6},
		"a claim that failed":       {[]report{{leader: "n1", term: 5}, {leader: "n2", term: 6, failed: lately}, {}}, "n1", 5},
		"the first of which failed": {[]report{{leader: "n1", term: 6, failed: lately}, {leader: "n2", term: 5}, {}}, "n2", 5},
		"one that failed long ago":  {[]report{{leader: "n1", term: 5}, {leader: "n2", term: 6, failed: longAgo}, {}}, "n2", 6},
		// The one that failed first is tried again first.
		"both failed":               {[]report{{leader: "n1", term: 5, failed: lately}, {leader: "n2", term: 6, failed: justNow}, {}}, "n1", 5},
		"one has led":               {[]report{{leader: "n1", term: 5, proven: true}, {leader: "n2", term: 6}, {}}, "n1", 5},
		"the only one, that failed": {[]report{{leader: "n1", term: 5, failed: justNow}, {}, {}}, "n1", 5},
		"a majority's, that failed": {
			[]report{{leader: "n1", term: 5, failed: justNow}, {leader: "n1", term: 5}, {leader: "n3", term: 6}}, "n1", 5,
		},
		// A node that has not been polled yet may know better, unless a majority agrees already.
		"a claim, and one not asked yet":  {[]report{{leader: "n1", term: 9}, {}, {gone: true, unasked: true}}, "", 0},
		"a majority's, one not asked yet": {[]report{{leader: "n1", term: 9}, {leader: "n1", term: 9}, {gone: true, unasked: true}}, "n1", 9},
		"a claim of one that is gone":     {[]report{{leader: "n1", term: 9, gone: true}, {leader: "n2", term: 5}, {}}, "n2", 5},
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

// threeVotersAt returns a configuration of n1, n2 and n3 at a log index.
func threeVotersAt(index uint64) Configuration {
	return Configuration{Index: index, Members: voters(3)}
}

// reporting returns peers n1, n2 and so on that each report a configuration. The zero one stands for a peer that
// doesn't respond.
func reporting(configurations ...Configuration) []Peer {
	peers := make([]Peer, len(configurations))
	for i, c := range configurations {
		id := cluster.NodeID("n" + string(rune('1'+i)))
		status := cluster.NodeStatus{ID: id, Incarnation: 1, Configuration: c.Index, Members: c.Members}
		peers[i] = Peer{ID: id, Status: status, Polled: true, Answers: c.Index != 0}
	}
	return peers
}

// TestNewerConfiguration checks that a configuration is adopted only if it is newer than the known one, and a majority
// reports it identically.
func TestNewerConfiguration(t *testing.T) {
	first := threeVotersAt(1)
	old := threeVotersAt(4)
	current := threeVotersAt(5)
	newer, invented := threeVotersAt(7), threeVotersAt(9)
	withN4 := Configuration{Index: newer.Index, Members: voters(4)}
	var silent Configuration

	for name, test := range map[string]struct {
		known Configuration
		peers []Peer
		want  uint64 // the index of the configuration that is adopted; 0: none
	}{
		"the first":                   {Configuration{}, reporting(first, first, silent), first.Index},
		"one alone says so":           {Configuration{}, reporting(first, silent, silent), 0},
		"a newer one":                 {current, reporting(newer, newer, current), newer.Index},
		"a newer one by one node":     {current, reporting(invented, current, current), 0},
		"an old one":                  {current, reporting(old, old, old), 0},
		"different ones of one index": {current, reporting(newer, withN4, current), 0},
		"confirmed by a node outside": {current, reporting(withN4, current, current, withN4), 0},
	} {
		if got, found := test.known.Newer(test.peers); got.Index != test.want || found != (test.want != 0) {
			t.Errorf("%s: %d, want %d", name, got.Index, test.want)
		}
	}
}

// TestShortOfResource shows that a resource counts as used up only if a majority of the voters says
// so.
func TestShortOfResource(t *testing.T) {
	c := threeVotersAt(5)
	peers := reporting(c, c, c)
	// One node after another runs short of disk, and then reaches the more severe stage, LogDisk.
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
	peers[1].Status.Incarnation = 2 // not the incarnation that is a voter, so only n3 counts
	if got := c.Short(peers); got != "" {
		t.Errorf("Short = %q, want no shortage when only one voter reports it", got)
	}
}

// n1 runs out of disk first, and stops. The majority then depends on n2. So if n2 is about to stop as well (LogDisk),
// the cluster counts as short of disk, although only one node says so.
func TestShortOfDiskOneAfterAnother(t *testing.T) {
	c := threeVotersAt(5)
	peers := reporting(c, c, c)
	peers[0].Status.Short = cluster.LogDisk
	if got := c.Short(peers); got != "" {
		t.Errorf("Short = %q, want no shortage while two voters have room", got)
	}

	peers[0].Answers = false
	for short, want := range map[string]string{"": "", "disk": "", cluster.LogDisk: "disk"} {
		peers[1].Status.Short = short
		if got := c.Short(peers); got != want {
			t.Errorf("the next is short of %q: %q, want %q", short, got, want)
		}
	}
}

// A condition of n3 counts only while a majority of the voters reports it. They need not agree on when it began
// (Since).
func TestCondition(t *testing.T) {
	c := threeVotersAt(5)
	peers := reporting(c, c, c)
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

// TestVoterDiesJustAfterAReplacement has a front end at feature level 1 that knows only the voters n2 and n3, because
// it last polled while n1 was being replaced. Since then, n1 has returned and n2 has died. The front end must adopt the
// new configuration if both n1 and n3 report it.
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
