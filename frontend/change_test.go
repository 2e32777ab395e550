package frontend

import (
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

// Only n2 supports the level. The error has to list all the others, and not just the leader n1.
func TestOldLeaderIsNamedWithAllBlockingNodes(t *testing.T) {
	withReadyFrontEnd(t, 4, func(h *harness) {
		for _, number := range []int{1, 3} {
			h.fake.setLies(h.node(number), lies{status: func(s *cluster.NodeStatus) { s.MaxLevel = cluster.MaxLevel - 1 }})
		}
		h.fake.setReach(h.node(4), hanging)

		_, err := h.core.Change(h.t.Context(), cluster.Change{Kind: cluster.Raise})
		const want = `: node n1 runs version ""; node n3 runs version ""; node n4 does not respond.`
		if dems.CodeOf(err) != dems.UpgradeBlocked || !strings.Contains(err.Error(), want) {
			h.t.Error(err)
		}
	})
}
