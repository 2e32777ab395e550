package health_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/offline"
	"dems/test/testcluster"
)

// In most of these tests, n1 and n2 ("the pair") are rolled back to disk snapshots, and continue as a majority. Only n3
// ("the third") still has the later bookings. It has to be replaced, but keep its old data in replaced/ for the operator.

const (
	// noElections is an argument for loseBookings.
	noElections = 0
	// lostBookings is how many seats are booked after the disk snapshots.
	lostBookings = 20
	// n3KeepsLostData are the states once n3 has been replaced, and keeps what the others have lost.
	n3KeepsLostData = "healthy, healthy, healthy rolled_back"
	// n3KeepsLostAndOlderData are those states if n3 also has the data from an earlier replacement, in replaced-1/.
	n3KeepsLostAndOlderData = n3KeepsLostData + " old_data_kept"
)

var n1AndN2 = []cluster.NodeID{"n1", "n2"}

// book creates or updates an event, and books that many seats for new customers. Write number N has the idempotency key
// "key-N".
func (h *harness) book(seats int) {
	h.t.Helper()
	event, _ := dems.ParseEventID("TORM110530")
	key := dems.EventKey{Type: dems.Seminar, ID: event}
	manager, _ := dems.ParseUserID("TORM0001")

	do := func(command dems.Command) {
		h.t.Helper()
		ctx, cancel := context.WithTimeout(h.t.Context(), 10*time.Second)
		defer cancel()

		h.writes++
		command.Time, command.Event, command.Key = time.Now(), key, fmt.Sprint("key-", h.writes)
		reply, err := h.core.Do(ctx, command)
		h.must(err)
		if reply.Result.Code != dems.OK {
			h.t.Fatalf("%v: %v", command.Op, reply.Result.Code)
		}
	}

	do(dems.Command{Op: dems.AddEvent, By: manager, Capacity: 1000})
	for range seats {
		customer := dems.UserID{City: manager.City, Role: dems.Customer, Number: uint16(h.writes)}
		do(dems.Command{Op: dems.BookEvent, By: customer, Customer: customer})
	}
	time.Sleep(time.Second) // the followers apply them
}

// snapshotDisks copies the folders of idle nodes, and returns a function that puts them back.
func (h *harness) snapshotDisks(ids ...cluster.NodeID) (putBack func()) {
	time.Sleep(2 * time.Second) // the nodes finish writing
	copies := h.t.TempDir()
	for _, id := range ids {
		h.must(os.CopyFS(filepath.Join(copies, string(id)), os.DirFS(h.Dir(id))))
	}

	return func() {
		for _, id := range ids {
			h.must(os.RemoveAll(h.Dir(id)))
			h.must(os.CopyFS(h.Dir(id), os.DirFS(filepath.Join(copies, string(id)))))
		}
	}
}

// kill crashes the nodes simultaneously, without letting them send anything more.
func (h *harness) kill(ids ...cluster.NodeID) {
	for _, id := range ids {
		h.Node(id).Kill()
		h.Unplug(id)
	}
	for _, id := range ids {
		h.KillNode(id)
	}
}

// startAndSettle starts nodes, and lets them elect a leader.
func (h *harness) startAndSettle(ids ...cluster.NodeID) {
	for _, id := range ids {
		h.StartNode(id)
	}
	time.Sleep(3 * time.Second)
}

// elect moves the leadership back and forth between n1 and n2. Each time starts a new Raft term, and writes an entry in
// it.
func (h *harness) elect(times int) {
	for i := range times {
		h.must(h.core.Transfer(h.t.Context(), n1AndN2[(i+1)%2]))
		h.write(1)
	}
}

// loseBookings takes disk snapshots of some nodes, holds that many elections, and books lostBookings seats. It then
// kills all nodes, and rolls those disks back.
func (h *harness) loseBookings(elections int, rolledBack ...cluster.NodeID) {
	putBack := h.snapshotDisks(rolledBack...)
	h.elect(elections)
	h.book(lostBookings)
	h.kill(h.IDs()...)
	putBack()
}

// wantBookings checks how many bookings can be recovered from folder, which is relative to a node's data directory.
func (h *harness) wantBookings(id cluster.NodeID, folder string, want int) {
	h.t.Helper()
	recovered, err := offline.Recover(h.t.Context(), filepath.Join(h.Dir(id), folder), 0, io.Discard)
	if err != nil || recovered.Bookings != want {
		h.t.Fatalf("%s of %s has %d bookings, want %d: %v", folder, id, recovered.Bookings, want, err)
	}
}

// wantServed checks that the front end serves a read that bypasses the log, and books one more seat.
func (h *harness) wantServed() {
	h.t.Helper()
	time.Sleep(5 * time.Second) // the front end notices what has changed
	if status, body := get(h.handler, "/v1/events"); status != http.StatusOK {
		h.t.Fatalf("a page of events: %d %s", status, body)
	}
	h.book(1)
	h.WaitEqual()
}

// The cases are the ways in which Raft alone would overwrite the data of n3 ("it"), or overlook the difference.
func TestThirdNodeKeepsWhatTwoHaveLost(t *testing.T) {
	tests := map[string]struct {
		change    func(*node.Config)
		elections int // after the disk snapshots; after one, the pair uses the third's term again
		writes    int // by the pair before n3 returns; 40 and 60 take its log well beyond that of n3
	}{
		"its log would be cut":                {},
		"the pair has gone further":           {writes: 40},
		"the pair uses its term again":        {elections: 1},
		"the same term, and a longer log":     {elections: 1, writes: 40},
		"it has the later term":               {elections: 4, writes: 3},
		"it is ahead in its snapshot":         {change: shortLog},
		"its snapshot has the same term":      {change: shortLog, elections: 1},
		"a snapshot would replace its data":   {change: shortLog, writes: 60},
		"a snapshot of its own term would":    {change: shortLog, elections: 1, writes: 60},
		"a snapshot of an earlier term would": {change: shortLog, elections: 4, writes: 60},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			simulate(t, test.change, func(h *harness) {
				h.start()
				h.loseBookings(test.elections, n1AndN2...)
				h.startAndSettle(n1AndN2...)
				h.write(test.writes)
				time.Sleep(time.Second)

				h.StartNode("n3")
				h.awaitStates(n3KeepsLostData)
				h.wantBookings("n3", "replaced", lostBookings)
				h.wantServed()
				h.awaitStates(n3KeepsLostData)
			})
		})
	}
}

func TestLostEntriesStayUntilAnOperatorTakesThem(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		h.book(3)
		h.replace("n3")
		h.loseBookings(noElections, n1AndN2...)
		h.startAndSettle(n1AndN2...)
		h.StartNode("n3")
		h.awaitStates(n3KeepsLostAndOlderData)
		h.wantProblemShown("n3", "rolled_back", "demsd recover --data-dir DATA-DIR/replaced")
		h.wantBookings("n3", "replaced-1", 3) // the data from the first replacement was renamed

		// Neither age, nor a restart, nor another replacement takes them.
		replaced := filepath.Join(h.Dir("n3"), "replaced")
		h.kill("n3")
		h.must(os.Chtimes(replaced, time.Time{}, time.Now().Add(-48*time.Hour))) // such data is normally deleted after 24 hours
		h.startAndSettle("n3")
		h.replace("n3")
		time.Sleep(3 * time.Second)
		h.awaitStates(n3KeepsLostAndOlderData)
		h.wantBookings("n3", "replaced", 3+lostBookings)

		h.must(os.Rename(replaced, filepath.Join(h.t.TempDir(), "saved")))
		for _, older := range []string{"replaced-1", "replaced-2"} {
			h.must(os.RemoveAll(filepath.Join(h.Dir("n3"), older)))
		}
		h.awaitStates(allHealthy)
	})
}

func TestThirdNodeThatKeptRunningKeepsWhatTwoHaveLost(t *testing.T) {
	for elections := range 3 {
		t.Run(fmt.Sprint(elections, " elections"), func(t *testing.T) {
			simulate(t, nil, func(h *harness) {
				h.start()
				putBack := h.snapshotDisks(n1AndN2...)
				h.elect(elections)
				h.book(lostBookings)

				h.Network.Partition([]string{h.Address("n3")}, []string{h.Address("n1"), h.Address("n2"), "fe1:7000"})
				h.kill(n1AndN2...)
				putBack()
				h.startAndSettle(n1AndN2...)
				h.write(30) // more than lostBookings

				h.Network.Heal()
				h.awaitStates(n3KeepsLostData)
				h.wantBookings("n3", "replaced", lostBookings)
				h.wantServed()
			})
		})
	}
}

// After a restart of all, the third has the latest term and can win the election. The others have committed
// entries of their own by then.
func TestThirdNodeOverwritesNothingOfTheMajority(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		h.loseBookings(6, n1AndN2...) // more elections than the pair will hold
		h.startAndSettle(n1AndN2...)
		h.book(5)
		h.kill(n1AndN2...)

		h.startAndSettle("n3", "n1")
		if leader := h.Status("n1").Leader; leader != "n3" {
			h.t.Fatalf("%q leads", leader)
		}
		h.StartNode("n2")
		h.awaitStates(n3KeepsLostData)
		h.wantBookings("n3", "replaced", lostBookings)
		h.wantServed()
		h.awaitStates(n3KeepsLostData)

		h.StopNode("n1")
		h.wantBookings("n1", ".", 5+1) // the pair's own bookings, and that of wantServed
	})
}

func TestNodeThatWasRemovedMeanwhileKeepsWhatTwoHaveLost(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		h.loseBookings(noElections, n1AndN2...)
		h.startAndSettle(n1AndN2...)
		h.must(h.core.Replace(h.t.Context(), "n3"))
		time.Sleep(time.Second)

		h.StartNode("n3")
		h.awaitStates(n3KeepsLostData)
		h.wantBookings("n3", "replaced", lostBookings)
	})
}

func TestThirdNodeThatWasReplacedInTheLostHistory(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		putBack := h.snapshotDisks(n1AndN2...)
		h.book(lostBookings)
		h.replace("n3")
		time.Sleep(time.Second)
		h.kill(h.IDs()...)
		putBack()

		h.startAndSettle(n1AndN2...)
		h.StartNode("n3")
		h.awaitStates(n3KeepsLostAndOlderData)
		h.wantBookings("n3", "replaced", lostBookings)
		h.wantServed()
	})
}

func TestTwoOfFiveKeepWhatThreeHaveLost(t *testing.T) {
	simulateNodes(t, 5, nil, func(h *harness) {
		h.startAndSettle(h.IDs()...)
		h.loseBookings(noElections, "n1", "n2", "n3")
		h.startAndSettle("n1", "n2", "n3")
		h.startAndSettle("n4", "n5")

		h.awaitStates(allHealthy + strings.Repeat(", healthy rolled_back", 2))
		h.wantBookings("n4", "replaced", lostBookings)
		h.wantBookings("n5", "replaced", lostBookings)
		h.wantServed()
	})
}

// wantNoLoss checks that all nodes are healthy and have the given bookings, and that none was replaced or has logged a
// rollback.
func (h *harness) wantNoLoss(bookings int) {
	h.t.Helper()
	h.wantServed()
	h.awaitStates(allHealthy)
	for _, id := range h.IDs() {
		if incarnation := h.Status(id).Incarnation; incarnation != 1 {
			h.t.Errorf("%s has incarnation %d", id, incarnation)
		}
		h.StopNode(id)
		h.wantBookings(id, ".", bookings+1) // wantServed has added one
		h.wantNone(h.Log.Of(string(id)), "earlier moment", "verdict")
	}
}

func TestReturnsThatLoseNothing(t *testing.T) {
	tests := map[string]func(h *harness){
		"one follower, under the same leader": func(h *harness) {
			putBack := h.snapshotDisks("n2")
			h.book(lostBookings)
			h.kill("n2")
			putBack()
			h.StartNode("n2")
		},
		"the leader": func(h *harness) {
			h.loseBookings(noElections, "n1")
			h.startAndSettle("n1", "n2")
			h.StartNode("n3")
		},
		"two nodes, and the third starts first": func(h *harness) {
			h.loseBookings(noElections, n1AndN2...)
			h.startAndSettle("n3", "n1")
			h.StartNode("n2")
		},
	}
	for name, test := range tests {
		for length, change := range map[string]func(*node.Config){"long log": nil, "short log": shortLog} {
			t.Run(name+"/"+length, func(t *testing.T) {
				simulate(t, change, func(h *harness) {
					h.start()
					test(h)
					h.wantNoLoss(lostBookings)
				})
			})
		}
	}
}

func TestUncommittedEntriesAreDroppedQuietly(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		h.book(lostBookings)

		h.kill("n2", "n3")
		ctx, cancel := context.WithTimeout(h.t.Context(), 100*time.Millisecond)
		defer cancel()
		// Any entry would do. n1 stores it, but can't commit it.
		if _, err := h.Node("n1").Propose(ctx, testcluster.Registration("fe2", 7)); err == nil {
			h.t.Fatal("one node has committed an entry")
		}
		h.kill("n1")

		h.startAndSettle("n2", "n3")
		h.startAndSettle("n1")
		h.wantLine(h.Log.Of("n1"), "clearing log suffix") // the Raft library's message
		h.wantNoLoss(lostBookings)
	})
}

// No node knows what was lost. The front end does, and has to serve all the same.
func TestFrontEndFollowsWhenAllNodesReturn(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		putBack := h.snapshotDisks(h.IDs()...)
		h.book(3 * lostBookings)
		h.replace("n3")
		h.kill(h.IDs()...)
		putBack()

		h.startAndSettle(h.IDs()...)
		h.wantServed()
		h.awaitStates(allHealthy)
		h.wantLine(h.Log.Of("fe1"), "level=ERROR", "has lost entries that this front end has acknowledged")
	})
}
