package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/test/fakecluster"
)

func TestChangesWaitOnlyWhileThatHelps(t *testing.T) {
	const add, remove = "add n4 n4.example:7000", "remove n3 --yes"
	for name, test := range map[string]struct {
		command  string
		node     cluster.NodeID
		problem  cluster.ProblemCode
		detail   string
		refusals int

		status  int
		seconds int
		says    string
	}{
		"never comes": {command: add, node: "n4", problem: cluster.Unreachable,
			status: cli.ExitIndeterminate, seconds: 120, says: "demsctl cluster remove n4 --yes"},
		"another cluster": {command: add, node: "n4", problem: cluster.Unreachable, detail: "of another cluster",
			status: cli.ExitRefused, says: "demsctl cluster remove n4 --yes"},
		"history arrives": {command: remove, node: "n2", problem: cluster.HistoryMissing, refusals: 30,
			seconds: 30, says: "waiting for n2"},
		"catches up": {command: remove, node: "n2", problem: cluster.CatchingUp, refusals: 9,
			seconds: 9, says: "Removed: n3"},
		"history stays away": {command: remove + " --wait-timeout 9.5s", node: "n2", problem: cluster.HistoryMissing,
			refusals: 30, status: cli.ExitRefused, seconds: 9, says: "unsafe_change"},
		"no healthy majority": {command: "remove n1 --yes", node: "n2", problem: cluster.HistoryMissing, refusals: 30,
			status: cli.ExitRefused, says: "unsafe_change"},
		"has just caught up": {command: remove, refusals: 1, seconds: 1, says: "Removed: n3"},
		"no visible cause":   {command: remove, refusals: 30, status: cli.ExitRefused, seconds: 3, says: "unsafe_change"},
		"does not leave": {command: remove, node: "n3", problem: cluster.Unreachable,
			status: cli.ExitIndeterminate, seconds: 120, says: "continues in the background"},
	} {
		t.Run(name, func(t *testing.T) {
			fake, frontEnd := fakecluster.New(t)
			fake.SetProblems(test.node, cluster.Problem{Code: test.problem, Detail: test.detail})
			fake.Fail(slices.Repeat([]dems.Code{dems.UnsafeChange}, test.refusals)...)

			synctest.Test(t, func(t *testing.T) {
				var output strings.Builder
				started, arguments := time.Now(), strings.Fields("cluster "+test.command)
				status := runInBubble(t.Context(), t, arguments, &output, &output, environment(t, frontEnd), frontEnd)

				seconds := int(time.Since(started).Seconds())
				if status != test.status || seconds != test.seconds || !strings.Contains(output.String(), test.says) {
					t.Errorf("exit status %d after %d s: %s", status, seconds, &output)
				}
			})
		})
	}
}

func TestNoUpgradeIsDueBesideAnOldNode(t *testing.T) {
	var page strings.Builder
	writeLevel(&page, &client.ClusterView{Status: cluster.Status{Level: cluster.Floor, Nodes: []cluster.NodeView{
		{ID: "n1", MaxLevel: cluster.Floor + 1}, {ID: "n2", MaxLevel: cluster.Floor},
	}}})

	if page.String() != fmt.Sprintf("\nLevel: %d\nLevel %d needs the new version on n2.\n", cluster.Floor, cluster.Floor+1) {
		t.Error(page.String())
	}
}

func TestGrowingFromOneNodeNamesTheFlags(t *testing.T) {
	for nodes, isNoted := range map[int]bool{1: true, 2: false} {
		var said strings.Builder
		view := cluster.Status{Nodes: []cluster.NodeView{{ID: "n1"}, {ID: "n2"}}[:nodes]}
		noteSoleFounder((&cli.Program{Stderr: &said}), &client.ClusterView{Status: view})

		if strings.Contains(said.String(), "--peers of n1") != isNoted {
			t.Errorf("%d nodes: %q", nodes, &said)
		}
	}
}
