package quorum

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems/cluster"
)

// polledCluster is a cluster that n1 leads, as a front end polls it.
type polledCluster struct {
	configuration Configuration
	peers         []Peer
	reports       map[cluster.NodeID]cluster.Health
	progress      Progress
	now           time.Time
}

func newPolledCluster(nodes int) *polledCluster {
	c := &polledCluster{reports: map[cluster.NodeID]cluster.Health{}, now: time.Unix(1e9, 0)}
	for i := range nodes {
		member := cluster.Member{ID: cluster.NodeID(fmt.Sprint("n", i+1)), Incarnation: 1, Suffrage: cluster.Voter}
		status := cluster.NodeStatus{Incarnation: 1, Ready: true, Leader: "n1", Applied: 100}
		c.configuration.Members = append(c.configuration.Members, member)
		c.peers = append(c.peers, Peer{ID: member.ID, Polled: true, Answers: true, Status: status})
	}
	c.advance(time.Second)
	return c
}

// advance lets time pass, with a poll every second. In each second, n1 applies entries[0] entries, n2 entries[1], and
// so on.
func (c *polledCluster) advance(span time.Duration, entries ...uint64) {
	for range span / time.Second {
		c.now = c.now.Add(time.Second)
		for i, count := range entries {
			c.peers[i].Status.Applied += count
		}
		c.progress.Observe(&c.configuration, c.peers, c.now)
	}
}

// want checks each node's health. want has one word per node: + if the node could keep the cluster running should
// another one die (Assessment.Carries), or else -, followed by the codes of its problems.
func (c *polledCluster) want(t *testing.T, want string) {
	t.Helper()
	var all []string
	for _, health := range Assess(&c.configuration, c.peers, &c.progress, c.reports, c.now) {
		text := "-"
		if health.Carries {
			text = "+"
		}
		for i, problem := range health.Problems {
			if i > 0 {
				text += ","
			}
			text += string(problem.Code)
		}
		all = append(all, text)
	}
	if got := strings.Join(all, " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHealthOfAStalledNode(t *testing.T) {
	c := newPolledCluster(3)
	c.advance(time.Minute)             // being idle is no stall
	c.advance(10*time.Second, 5, 5, 0) // n3 applies nothing for exactly StallLimit
	c.want(t, "+ + +")
	c.advance(time.Second, 5, 5, 0)
	c.want(t, "+ + -no_progress")

	c.peers[1].Answers = false // the last index of n2 still counts towards the majority's
	c.advance(5 * time.Second)
	c.want(t, "+ - -no_progress")

	c.advance(time.Second, 0, 0, 10)
	c.want(t, "+ - -catching_up")
	c.advance(time.Second, 0, 0, 45) // the rest of the 55 entries that it has missed
	c.want(t, "+ - +")
}

func TestHealthUnderLoad(t *testing.T) {
	c := newPolledCluster(3)
	c.advance(time.Second, 900, 900, 0)
	c.advance(time.Minute, 900, 900, 900) // always behind, but never for long
	c.want(t, "+ + +")

	c.advance(11*time.Second, 900, 900, 1) // n3 crawls for longer than StallLimit
	c.want(t, "+ + -catching_up")
}

func TestHealthAfterARestart(t *testing.T) {
	c := newPolledCluster(3)
	c.peers[2].Answers = false
	c.advance(5*time.Second, 100, 100, 0)

	c.peers[2].Answers = true // and ready: it has replayed its own log
	c.advance(time.Second, 100, 100, 0)
	c.want(t, "+ + -catching_up")
	c.advance(time.Second, 100, 100, 650) // 50 short of the others, but beyond where they were when it came back
	c.want(t, "+ + +")

	c.peers[2].Status.Applied = 1 // it has restarted between two polls
	c.advance(time.Second)
	c.want(t, "+ + -catching_up")
}

func TestHealthWithoutALeader(t *testing.T) {
	c := newPolledCluster(3)
	c.peers[0].Answers = false
	c.peers[1].Status.Leader = ""
	c.peers[2].Status.Leader = ""
	c.advance(2 * time.Second) // electionLimit
	c.want(t, "- + +")
	c.advance(time.Second)
	c.want(t, "- -no_leader -no_leader")

	c.peers[1].Answers = false
	c.want(t, "- - +no_leader") // n3 cannot elect a leader alone, so that is not held against it
}

func TestHealthByStatus(t *testing.T) {
	c := newPolledCluster(5)
	c.peers[0].Status.Short = cluster.LogDisk
	c.peers[1].Status.Short = "memory"
	c.peers[2].Status.Fresh = true
	c.peers[3].Status.Incarnation = 2 // not the incarnation that is a voter
	c.peers[4].Status.Ready = false
	c.want(t, "+low_disk +low_memory -waiting -no_vote -catching_up")
}

// A Fresh node has no log yet. If it has applied entries anyway, they come from a backup.
func TestRestoredNodeIsNotCalledEmpty(t *testing.T) {
	for applied, want := range map[uint64]string{0: "empty", 100: "restored"} {
		c := newPolledCluster(3)
		for i := range c.peers {
			c.peers[i].Status = cluster.NodeStatus{Incarnation: 1, Fresh: true, Applied: applied}
		}
		got := c.progress.Problems(&c.configuration, c.peers, &c.peers[0], c.now)
		if len(got) != 1 || got[0].Code != cluster.Waiting || !strings.Contains(got[0].Detail, want) {
			t.Errorf("at index %d: got %v, want waiting with %q", applied, got, want)
		}
	}
}

// n3 still runs as incarnation 1, although it has been replaced. That counts once a majority reports its successor.
func TestHealthOfASupersededNode(t *testing.T) {
	c := newPolledCluster(3)
	c.peers[2].Status.Ready, c.peers[2].Status.Leader = false, ""
	c.advance(3 * time.Second) // longer than electionLimit
	later := []cluster.Member{{ID: "n3", Incarnation: 2, Suffrage: cluster.Nonvoter}}

	c.peers[0].Status.Members = later // one node may be wrong
	c.want(t, "+ + -catching_up,no_leader")
	c.peers[1].Status.Members = later
	c.want(t, "+ + -no_vote")
}

// n3 claims that it cannot reach the others, and that it is far ahead of them.
func TestHealthOfOthersSurvivesAWrongNode(t *testing.T) {
	c := newPolledCluster(3)
	c.reports["n3"] = cluster.Health{Silent: []cluster.NodeID{"n1", "n2"}}
	c.advance(time.Minute, 0, 0, 1<<40)
	c.want(t, "+ + +")
}

// A link counts as broken only if both ends report the other as silent. With two broken links, n2 would reach only n5
// if the leader died, which is no majority of five.
func TestHealthWithBrokenLinks(t *testing.T) {
	c := newPolledCluster(5)
	c.reports["n2"] = cluster.Health{Silent: []cluster.NodeID{"n3", "n4"}}
	c.reports["n3"] = cluster.Health{Silent: []cluster.NodeID{"n2"}}
	c.want(t, "+ + + + +")

	c.reports["n4"] = c.reports["n3"]
	c.want(t, "+ -cut_off + + +")
}

// A node with the data of a replaced incarnation can never vote again. An empty one only waits to join.
func TestHealthOfAnEarlierIncarnation(t *testing.T) {
	c := newPolledCluster(3)
	c.configuration.Members[2].Incarnation = 2
	c.peers[2].Status.Leader = ""
	c.advance(3 * time.Second) // longer than electionLimit
	c.want(t, "+ + -"+string(cluster.NoVote))

	c.peers[2].Status.Fresh = true
	c.want(t, "+ + -"+string(cluster.Waiting))
}
