package frontend

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

// withDelays is like ready with three nodes, but calls take time. Virtual time therefore passes even if the front end
// polls without a pause.
func withDelays(t *testing.T, test func(h *harness)) {
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, w: newFakeCluster(t, 3)}
		defer h.stop()
		h.w.delayBy(rand.New(rand.NewPCG(1, 1)), 2*time.Millisecond)
		h.core = h.start("fe1")
		h.awaitReady(h.core)
		test(h)
	})
}

// reportSites makes n report a topology with the three members, and with additional sites.
func (h *harness) reportSites(n *fakeNode, index uint64, additional ...cluster.Site) {
	topology := cluster.Topology{
		Level: cluster.Level2, Cluster: cluster.ID{1}, Index: index, Cities: dems.DefaultCities().String(),
	}
	for number := 1; number <= 3; number++ {
		member := h.node(number)
		topology.Sites = append(topology.Sites, cluster.Site{Node: member.id, Phase: cluster.Joined, Address: member.address})
	}
	topology.Sites = append(topology.Sites, additional...)

	h.w.setLies(n, lies{status: func(status *cluster.NodeStatus) {
		status.Configuration, status.Topology = index, topology
	}})
}

// dialsDuring returns how often the front end dials address while the given time passes.
func (h *harness) dialsDuring(span time.Duration, address string) (dials int) {
	h.w.change(func() { h.w.dialled[address] = 0 })
	time.Sleep(span)
	h.w.change(func() { dials = h.w.dialled[address] })
	return dials
}

// An operator has added a node at an address that leads to a member.
func TestMemberAtTheAddressOfAJoiningNode(t *testing.T) {
	withDelays(t, func(h *harness) {
		joining := cluster.Site{Node: "n4", Phase: cluster.Joining, Address: "host4:7000"}
		h.w.change(func() { h.w.aliases = map[string]string{joining.Address: h.node(2).address} })
		for number := 1; number <= 3; number++ {
			h.reportSites(h.node(number), 100, joining)
		}
		h.w.set(h.node(2), dead)
		time.Sleep(2 * members.PollInterval)

		// The member's own address now leads nowhere, so it is reached only at that of the joining node.
		h.w.change(func() { h.w.aliases[h.node(2).address], h.node(2).reach = "nowhere:7000", up })
		time.Sleep(2 * members.PollInterval)
		if view := h.core.members.View(); view.Find("n2").Address != joining.Address || view.Find("n4").Peer().Answers {
			h.t.Errorf("n2 is at %s, and n4 responds: %t", view.Find("n2").Address, view.Find("n4").Peer().Answers)
		}
		equal(h.t, 0, h.dialsDuring(5*members.PollInterval, joining.Address))
	})
}

// One node reports an additional site, at whose address a node responds that the confirmed topology doesn't have.
func TestStrangerAtAnUnconfirmedAddress(t *testing.T) {
	withDelays(t, func(h *harness) {
		for number := 1; number <= 3; number++ {
			h.reportSites(h.node(number), 100)
		}
		time.Sleep(2 * members.PollInterval)

		var stranger *fakeNode
		h.w.change(func() { stranger = h.w.addNode() })
		h.reportSites(stranger, 100)
		h.reportSites(h.node(3), 200, cluster.Site{Node: "n9", Phase: cluster.Joining, Address: stranger.address})

		const span = 5 * members.PollInterval
		if dials := h.dialsDuring(span, stranger.address); dials < 2 || dials > int(span/members.RefreshInterval) {
			h.t.Errorf("the address was dialled %d times in %v", dials, span)
		}
	})
}
