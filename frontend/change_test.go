package frontend

import (
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

func TestOldLeaderIsNamedWithAllBlockingNodes(t *testing.T) {
	ready(t, 4, func(h *harness) {
		h.w.change(func() { h.node(2).lies.status = func(s *cluster.NodeStatus) { s.MaxLevel = cluster.MaxLevel } })
		h.w.set(h.node(4), hanging)

		_, err := h.core.Change(h.t.Context(), cluster.Change{Kind: cluster.Raise})
		const want = `: node n1 runs version ""; node n3 runs version ""; node n4 does not respond.`
		if dems.CodeOf(err) != dems.UpgradeBlocked || !strings.Contains(err.Error(), want) {
			h.t.Error(err)
		}
	})
}
