package main

import (
	"strings"
	"testing"

	"dems/client"
	"dems/cluster"
)

func TestNodeWithoutIDIsShownByItsAddress(t *testing.T) {
	var view client.ClusterView
	problems := cluster.NewProblems(cluster.Problem{Code: cluster.Unreachable})
	view.Nodes = []cluster.NodeView{{Address: "127.0.0.1:7003", State: cluster.Down, Problems: problems}}

	var page strings.Builder
	writeCluster(&page, &view)
	for _, want := range []string{"\n127.0.0.1:7003\t0\tdown", "\n  127.0.0.1:7003: unreachable:"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("no %q in\n%s", want, page.String())
		}
	}
}
