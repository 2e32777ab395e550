package quorum

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems/cluster"
)

// watched is a cluster that n1 leads, as a front end polls it.
type watched struct {
	configuration Configuration
	peers         []Peer
	reports       map[cluster.NodeID]cluster.Health
	progress      Progress
	now           time.Time
}

func newWatched(nodes int) *watched {
	w := &watched{reports: map[cluster.NodeID]cluster.Health{}, now: time.Unix(1e9, 0)}
	for i := range nodes {
		member := cluster.Member{ID: cluster.NodeID(fmt.Sprint("n", i+1)), Incarnation: 1, Suffrage: cluster.Voter}
		status := cluster.NodeStatus{Incarnation: 1, Ready: true, Leader: "n1", Applied: 100}
		w.configuration.Members = append(w.configuration.Members, member)
		w.peers = append(w.peers, Peer{ID: member.ID, Polled: true, Answers: true, Status: status})
	}
	w.pass(1)
	return w
}

// pass lets seconds pass, in each of which the nodes apply so many entries.
func (w *watched) pass(seconds int, entries ...uint64) {
	for range seconds {
		w.now = w.now.Add(time.Second)
		for i, count := range entries {
			w.peers[i].Status.Applied += count
		}
		w.progress.Observe(&w.configuration, w.peers, w.now)
	}
}

// want checks each node's problems. They follow + if the node carries the cluster, else -.
func (w *watched) want(t *testing.T, want string) {
	t.Helper()
	var all []string
	for _, health := range Assess(&w.configuration, w.peers, &w.progress, w.reports, w.now) {
		text := "-"
		if health.Carries {
			text = "+"
		}
		for _, problem := range health.Problems {
			text += string(problem.Code)
		}
		all = append(all, text)
	}
	if got := strings.Join(all, " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHealthOfAStalledNode(t *testing.T) {
	w := newWatched(3)
	w.pass(60)
	w.pass(10, 5, 5, 0)
	w.want(t, "+ + +")
	w.pass(1, 5, 5, 0)
	w.want(t, "+ + -no_progress")

	w.peers[1].Answers = false // what it has applied stays committed
	w.pass(5)
	w.want(t, "+ - -no_progress")

	w.pass(1, 0, 0, 10)
	w.want(t, "+ - -catching_up")
	w.pass(1, 0, 0, 45)
	w.want(t, "+ - +")
}

func TestHealthUnderLoad(t *testing.T) {
	w := newWatched(3)
	w.pass(1, 900, 900, 0)
	w.pass(60, 900, 900, 900) // always behind, but never for long
	w.want(t, "+ + +")

	w.pass(11, 900, 900, 1)
	w.want(t, "+ + -catching_up")
}

func TestHealthAfterARestart(t *testing.T) {
	w := newWatched(3)
	w.peers[2].Answers = false
	w.pass(5, 100, 100, 0)

	w.peers[2].Answers = true // and ready: it has replayed its own log
	w.pass(1, 100, 100, 0)
	w.want(t, "+ + -catching_up")
	w.pass(1, 100, 100, 650)
	w.want(t, "+ + +")

	w.peers[2].Status.Applied = 1 // between two polls
	w.pass(1)
	w.want(t, "+ + -catching_up")
}

func TestHealthWithoutALeader(t *testing.T) {
	w := newWatched(3)
	w.peers[0].Answers, w.peers[1].Status.Leader, w.peers[2].Status.Leader = false, "", ""
	w.pass(2)
	w.want(t, "- + +")
	w.pass(1)
	w.want(t, "- -no_leader -no_leader")

	w.peers[1].Answers = false
	w.want(t, "- - +no_leader")
}

func TestHealthByStatus(t *testing.T) {
	w := newWatched(5)
	w.peers[0].Status.Short = cluster.LogDisk
	w.peers[1].Status.Short = "memory"
	w.peers[2].Status.Fresh = true
	w.peers[3].Status.Incarnation = 2
	w.peers[4].Status.Ready = false
	w.want(t, "+low_disk +low_memory -waiting -no_vote -catching_up")
}

func TestRestoredNodeIsNotCalledEmpty(t *testing.T) {
	for applied, want := range map[uint64]string{0: "empty", 100: "restored"} {
		w := newWatched(3)
		for i := range w.peers {
			w.peers[i].Status = cluster.NodeStatus{Incarnation: 1, Fresh: true, Applied: applied}
		}
		got := w.progress.Problems(&w.configuration, w.peers, &w.peers[0], w.now)
		if len(got) != 1 || got[0].Code != cluster.Waiting || !strings.Contains(got[0].Detail, want) {
			t.Errorf("at index %d: got %v, want waiting with %q", applied, got, want)
		}
	}
}

func TestHealthOfASupersededNode(t *testing.T) {
	w := newWatched(3)
	w.peers[2].Status.Ready, w.peers[2].Status.Leader = false, ""
	w.pass(3)
	later := []cluster.Member{{ID: "n3", Incarnation: 2, Suffrage: cluster.Nonvoter}}

	w.peers[0].Status.Members = later // one node may be wrong
	w.want(t, "+ + -catching_upno_leader")
	w.peers[1].Status.Members = later
	w.want(t, "+ + -no_vote")
}

func TestHealthOfOthersSurvivesAWrongNode(t *testing.T) {
	w := newWatched(3)
	w.reports["n3"] = cluster.Health{Silent: []cluster.NodeID{"n1", "n2"}}
	w.pass(60, 0, 0, 1<<40)
	w.want(t, "+ + +")
}

func TestHealthWithBrokenLinks(t *testing.T) {
	w := newWatched(5)
	w.reports["n2"] = cluster.Health{Silent: []cluster.NodeID{"n3", "n4"}}
	w.reports["n3"] = cluster.Health{Silent: []cluster.NodeID{"n2"}}
	w.want(t, "+ + + + +")

	w.reports["n4"] = w.reports["n3"]
	w.want(t, "+ -cut_off + + +")
}

// A node with the data of a replaced incarnation can never vote again. An empty one only waits to join.
func TestHealthOfAnEarlierIncarnation(t *testing.T) {
	w := newWatched(3)
	w.configuration.Members[2].Incarnation = 2
	w.peers[2].Status.Leader = ""
	w.pass(3)
	w.want(t, "+ + -"+string(cluster.NoVote))

	w.peers[2].Status.Fresh = true
	w.want(t, "+ + -"+string(cluster.Waiting))
}
