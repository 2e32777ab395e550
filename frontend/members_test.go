package frontend

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

// addMember adds a node to the members, in a new configuration. Callers hold mu.
func (w *fakeCluster) addMember(n *fakeNode, suffrage cluster.Suffrage) {
	w.reconfigure()
	for i := range w.members {
		if w.members[i].ID == n.id {
			w.members[i].Suffrage = suffrage
			return
		}
	}
	w.members = append(w.members, cluster.Member{ID: n.id, Address: n.address, Suffrage: suffrage})
}

// voters returns the voters as the front end knows them.
func (h *harness) voters() []cluster.NodeID {
	var voters []cluster.NodeID
	for _, n := range h.core.members.View().Voters {
		voters = append(voters, n.Name())
	}
	return voters
}

func TestClusterGrows(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 50), immediately)
		for number := 4; number <= 5; number++ {
			var n *fakeNode
			h.fake.change(func() { n = h.fake.addNode(); h.fake.addMember(n, cluster.Nonvoter) })
			waitForPolls()
			if voters := h.voters(); len(voters) != number-1 {
				t.Errorf("voters %v although %s does not vote yet", voters, n.id)
			}
			// Each booking needs another customer.
			if reply := h.mustSucceed(book(2*number, 1), immediately); reply.Asked != number-1 {
				t.Errorf("%d nodes were asked, one of %d does not vote", reply.Asked, number)
			}
			h.fake.change(func() { h.fake.addMember(n, cluster.Voter) })
			waitForPolls()
			if reply := h.mustSucceed(book(2*number+1, 1), immediately); reply.Asked != number || reply.Agreeing < number/2+1 {
				t.Errorf("with %d nodes: %+v", number, reply)
			}
		}
		equal(t, []cluster.NodeID{"n1", "n2", "n3", "n4", "n5"}, h.voters())
		// With five voters, two may fail.
		h.fake.setReach(h.node(2), hanging)
		h.fake.setReach(h.node(3), dead)
		h.wantVotes(h.mustSucceed(getEvent(1), immediately), voteCount{agreeing: 3, asked: 5})
		h.wantVotes(h.mustSucceed(book(1, 1), immediately), voteCount{agreeing: 3, asked: 5})
	})
}

// The front end learns of a new configuration from the votes on the entry that caused it, before
// the next poll.
func TestConfigurationIsLearnedAtOnce(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		time.Sleep(members.PollInterval / 2) // halfway between two regular polls
		h.fake.change(func() {
			h.fake.addMember(h.fake.addNode(), cluster.Voter)
			h.fake.append(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterNodeEntry,
				Registration: cluster.Registration{
					ID: "n4", Address: "host4:7000", Time: time.UnixMilli(0), Cities: dems.DefaultCities().String(),
				}}))
		})
		time.Sleep(2 * members.PollPause) // a few milliseconds: enough for an extra poll, but not for a regular one
		equal(t, []cluster.NodeID{"n1", "n2", "n3", "n4"}, h.voters())
	})
}

// Most of the voters were replaced, one after another, and the front end has missed it. It accepts
// their new incarnations.
func TestMissedReplacements(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.change(func() {
			members := slices.Clone(h.fake.members)
			members[0].Incarnation = 1
			for i := 1; i < len(members); i++ {
				members[i].Incarnation, h.node(i+1).incarnation = 2, 2
			}
			h.fake.members = members
			h.fake.reconfigure()
		})
		waitForPolls()
		if reply := h.mustSucceed(book(1, 1), immediately); reply.Asked != 3 {
			t.Errorf("%+v", reply)
		}
		if reply := h.mustSucceed(getEvent(1), immediately); reply.Asked != 3 || reply.Agreeing < 2 {
			t.Errorf("%+v", reply)
		}
	})
}

// The voters keep their IDs in a replacement. A read that is waiting has to start over anyway, because the answers of
// new incarnations do not count in its configuration.
func TestWaitingReadOutlivesAReplacement(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(2), dead)
		h.fake.setReach(h.node(3), dead)
		read := h.doInBackground(getEvent(1))
		synctest.Wait()

		h.fake.change(func() {
			h.fake.members[1].Incarnation = 2
			h.fake.reconfigure()
			h.node(2).incarnation, h.node(2).reach = 2, up
		})
		h.wantEvent(h.awaitSuccess(read, 2*members.PollInterval), seatCount{capacity: 5})
	})
}

// The nonvoter n4 and the voter n3 agree on a wrong result. They are no majority, even when only n1 contradicts them.
func TestNonvotersDoNotCount(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		var n *fakeNode
		h.fake.change(func() { n = h.fake.addNode(); h.fake.addMember(n, cluster.Nonvoter) })
		waitForPolls()
		for _, liar := range []*fakeNode{n, h.node(3)} {
			h.fake.setLies(liar, lies{results: alterCapacity(1)})
		}
		h.wantVotes(h.mustSucceed(addEvent(1, 5), immediately), voteCount{agreeing: 2, asked: 3})
		h.fake.setLagging(h.node(2), true)
		h.mustFail(addEvent(2, 5), dems.Indeterminate, requestDeadline)
	})
}

func TestConfigurationOfAWrongNodeIsIgnored(t *testing.T) {
	for name, lie := range map[string]func(*cluster.NodeStatus){
		"only itself": func(s *cluster.NodeStatus) {
			s.Configuration = 1 << 62
			s.Members = s.Members[:1]
		},
		"strangers": func(s *cluster.NodeStatus) {
			s.Configuration = 1 << 62
			for i := range 4 {
				s.Members = append(s.Members, cluster.Member{ID: cluster.NodeID(fmt.Sprint("x", i)),
					Address: fmt.Sprint("x:", i), Suffrage: cluster.Voter})
			}
		},
		"nobody": func(s *cluster.NodeStatus) { s.Members = nil },
		"nobody votes": func(s *cluster.NodeStatus) {
			s.Members[1].Suffrage, s.Members[2].Suffrage = cluster.None, cluster.None
		},
		"an old one":       func(s *cluster.NodeStatus) { s.Configuration = 0 },
		"another's name":   func(s *cluster.NodeStatus) { s.ID = "n2" },
		"nobody's name":    func(s *cluster.NodeStatus) { s.ID = "" },
		"other addresses":  func(s *cluster.NodeStatus) { s.Members[1].Address = "evil:1" },
		"itself as leader": func(s *cluster.NodeStatus) { s.Leader, s.Term = s.ID, 1<<62 },
		"no leader":        func(s *cluster.NodeStatus) { s.Leader, s.Term = "", 1<<62 },
		"a strange leader": func(s *cluster.NodeStatus) { s.Leader, s.Term = "x9", 1<<62 },
		"a huge index":     func(s *cluster.NodeStatus) { s.Applied = 1 << 62 },
	} {
		for number := 1; number <= 3; number++ {
			for _, liesFromTheStart := range []bool{false, true} {
				t.Run(fmt.Sprint(name, number, liesFromTheStart), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						h := &harness{t: t, fake: newFakeCluster(t, 3)}
						defer h.stop()
						if liesFromTheStart {
							h.node(number).lies.status = lie
						}
						h.core = h.start("fe1")
						h.awaitReady(h.core)
						h.fake.setLies(h.node(number), lies{status: lie})
						for i := range 5 {
							h.wantEvent(h.mustSucceed(addEvent(i, 5), immediately), seatCount{capacity: 5})
							h.wantEvent(h.mustSucceed(getEvent(i), immediately), seatCount{capacity: 5})
							time.Sleep(members.PollInterval)
						}
						equal(t, []cluster.NodeID{"n1", "n2", "n3"}, h.voters())
						if dialled := len(h.fake.dialled); dialled != 3 {
							t.Errorf("%d addresses were dialled: %v", dialled, h.fake.dialled)
						}
						if v := h.core.members.View(); v.Leader == nil || v.Leader.Name() != "n1" || v.Term != 1 {
							t.Errorf("leader %v in term %d", v.Leader, v.Term)
						}
					})
				})
			}
		}
	}
}

func TestNodeDownAtTheStartIsMatchedByAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, fake: newFakeCluster(t, 3)}
		defer h.stop()
		h.fake.setReach(h.node(3), dead)
		h.core = h.start("fe1")
		h.awaitReady(h.core)
		if nodes := len(h.core.members.View().Nodes); nodes != 3 {
			t.Errorf("%d nodes", nodes)
		}
		h.fake.setReach(h.node(3), up)
		h.fake.setReach(h.node(2), dead)
		waitForPolls()
		h.wantVotes(h.mustSucceed(addEvent(1, 5), immediately), voteCount{agreeing: 2, asked: 3})
		if len(h.fake.dialled) != 3 || h.fake.dialled["host3:7000"] != 1 {
			t.Errorf("dialled %v", h.fake.dialled)
		}
	})
}

// The front end finds nodes that are not listed in its Config.Nodes.
func TestNodesAreFoundInTheConfiguration(t *testing.T) {
	withReadyFrontEnd(t, 5, func(h *harness) {
		equal(t, []cluster.NodeID{"n1", "n2", "n3", "n4", "n5"}, h.voters())
		h.fake.setReach(h.node(1), hanging)
		h.fake.setReach(h.node(2), dead)
		h.fake.elect(h.node(5))
		h.wantVotes(h.mustSucceed(addEvent(1, 5), members.PollTimeout), voteCount{agreeing: 3, asked: 5})
	}, func(c *Config) { c.Nodes = c.Nodes[:3] })
}

// A node that answers at two addresses has one vote.
func TestNodeAtTwoAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, fake: newFakeCluster(t, 3)}
		defer h.stop()
		h.fake.aliases = map[string]string{"localhost:1": h.node(1).address, "localhost:2": h.node(1).address}
		claimToBeAlone := func(s *cluster.NodeStatus) {
			s.Configuration, s.Members = 1<<62, s.Members[:1]
		}
		h.node(1).lies.status = claimToBeAlone
		h.core = h.start("fe1", func(c *Config) {
			c.Nodes = append([]string{"localhost:1", "localhost:2"}, c.Nodes...)
		})
		h.awaitReady(h.core)
		equal(t, []cluster.NodeID{"n1", "n2", "n3"}, h.voters())
		if reply := h.mustSucceed(addEvent(1, 5), immediately); reply.Asked != 3 || reply.Agreeing > 3 {
			t.Errorf("got %+v", reply)
		}
		status := h.core.Status(context.Background())
		if len(status.Nodes) != 3 {
			t.Errorf("got %+v", status.Nodes)
		}
	})
}

// A node answers at the address of another one that is gone. Its vote does not count twice.
func TestAnotherNodeAtTheAddress(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setReach(h.node(3), dead)
		h.fake.setLies(h.node(2), lies{results: alterCapacity(3), answer: answerWith(wrongCapacityOf9)})
		h.fake.change(func() { h.fake.aliases = map[string]string{h.node(3).address: h.node(2).address} })
		waitForPolls()
		for _, node := range h.core.Status(context.Background()).Nodes {
			if healthy := node.State == "healthy"; healthy != (node.ID != "n3") {
				t.Errorf("got %+v", node)
			}
		}
		if h.core.members.View().Find("n3").Peer().Answers {
			t.Error("the status of n2 is taken for that of n3")
		}
		// n1 and n2 disagree. If n2 also counted as n3, its wrong results would win.
		h.mustFail(addEvent(1, 5), dems.Indeterminate, requestDeadline)
		h.mustFail(getEvent(1), dems.NoMajority, requestDeadline)
		h.fake.setLies(h.node(2), lies{})
		h.wantEvent(h.mustSucceed(getEvent(1), time.Second), seatCount{capacity: 5})
	})
}
