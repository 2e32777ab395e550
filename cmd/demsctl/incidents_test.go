package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"dems"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/test/fakecluster"
)

func reportSuspicion(t *testing.T, members *fakecluster.Cluster, node cluster.NodeID) {
	t.Helper()
	if err := members.Report(cluster.Incident{Kind: cluster.SuspicionIncident, Node: node, Detail: "Silent."}); err != nil {
		t.Error(err)
	}
}

// TestFollowIncidents shows that later incidents line up with the first ones, and that none is
// printed twice.
func TestFollowIncidents(t *testing.T) {
	for _, output := range []string{"table", "json"} {
		members, frontEnd := fakecluster.New(t)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		later := map[string]cluster.NodeID{"n1": "n2", "n2": "n3"}
		reportSuspicion(t, members, "n1")
		written := &watcher{}
		written.written = func(text string) {
			for node, next := range later {
				if strings.Contains(text, string(node)) {
					delete(later, string(node))
					reportSuspicion(t, members, next)
				}
			}
			if strings.Contains(text, "n3") {
				cancel()
			}
		}
		var complaints bytes.Buffer
		const afterTheRaise = "7" // the cluster's first incident is the raise to its level, at sequence 6
		arguments := []string{"incidents", "--follow", "--from", afterTheRaise, "--interval", "1ms", "-o", output}
		if status := run(ctx, arguments, nil, written, &complaints, environment(t, frontEnd)); status != 0 || complaints.Len() > 0 {
			t.Errorf("%s: exit status %d: %s", output, status, complaints.String())
		}
		lines := strings.Split(strings.TrimSuffix(written.text.String(), "\n"), "\n")
		if output == "table" {
			checkColumns(t, lines)
			continue
		}
		if len(lines) != 3 {
			t.Fatalf("%d lines:\n%s", len(lines), written.text.String())
		}
		for i, node := range []cluster.NodeID{"n1", "n2", "n3"} {
			var incident cluster.Incident
			if err := json.Unmarshal([]byte(lines[i]), &incident); err != nil || incident.Node != node || incident.Kind != cluster.SuspicionIncident {
				t.Errorf("%v: %s", err, lines[i])
			}
		}
	}
}

// checkColumns checks three incidents, of two lines each.
func checkColumns(t *testing.T, lines []string) {
	t.Helper()
	if len(lines) != 6 {
		t.Fatalf("%d lines:\n%s", len(lines), strings.Join(lines, "\n"))
	}
	for i, node := range []string{"n1", "n2", "n3"} {
		if at := strings.Index(lines[2*i], "  "+node+"  incarnation"); at < 0 || at != strings.Index(lines[0], "  n1") {
			t.Errorf("%s does not line up:\n%s", node, strings.Join(lines, "\n"))
		}
	}
}

// TestFollowSurvivesFailures shows that an outage is reported once, and that --follow goes on
// afterwards.
func TestFollowSurvivesFailures(t *testing.T) {
	cluster, frontEnd := fakecluster.New(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		frontEnd.Fault(fakecluster.BadGateway, fakecluster.NotOurs, fakecluster.CutBefore)
		cluster.Fail(dems.Unavailable, dems.NoMajority, dems.Internal, dems.OK, dems.Unavailable)
		reportSuspicion(t, cluster, "n1")
		var complaints bytes.Buffer
		output := &watcher{}
		output.written = func(text string) {
			switch {
			case strings.Contains(text, "n2"):
				cancel()
			case strings.Contains(text, "n1"):
				reportSuspicion(t, cluster, "n2")
			}
		}
		arguments := []string{"incidents", "--follow", "--interval", "1ms", "--timeout", "20ms"}
		if status := runInBubble(ctx, t, arguments, output, &complaints, environment(t, frontEnd), frontEnd); status != 0 {
			t.Errorf("exit status %d", status)
		}
		if reports := strings.Count(complaints.String(), "will continue as soon as the cluster responds"); reports != 2 {
			t.Errorf("%d reports, want one for each of two outages:\n%s", reports, complaints.String())
		}
		if strings.Count(output.text.String(), "suspicion") != 2 {
			t.Errorf("printed:\n%s", output.text.String())
		}
	})
}

func TestFollowEndsWhenTheOutputFails(t *testing.T) {
	cluster, frontEnd := fakecluster.New(t)
	reportSuspicion(t, cluster, "n1")
	var complaints bytes.Buffer
	status := run(t.Context(), []string{"incidents", "--follow"}, nil, full{}, &complaints, environment(t, frontEnd))
	if status != cli.ExitUsage || !strings.Contains(complaints.String(), "no space left") {
		t.Errorf("exit status %d: %s", status, complaints.String())
	}
}

func TestFollowEndsWithARefusal(t *testing.T) {
	cluster, frontEnd := fakecluster.New(t)
	cluster.Fail(dems.NotFound)
	var complaints bytes.Buffer
	status := run(t.Context(), []string{"incidents", "--follow"}, nil, io.Discard, &complaints, environment(t, frontEnd))
	if status != cli.ExitRefused || !strings.Contains(complaints.String(), "not_found") {
		t.Errorf("exit status %d: %s", status, complaints.String())
	}
}

func TestDescribeIncident(t *testing.T) {
	for want, incident := range map[string]cluster.Incident{
		"":                       {},
		"n1: It does not answer": {By: "n1", Detail: "It does not answer."},
		"It is wrong, says n1":   {Kind: cluster.VerdictIncident, By: "n1", Detail: "It is wrong, says n1."},
		"n1: 3 wrong answers in a row; expected a, answered nothing, at index 7": {By: "n1", Index: 7, Expected: "a",
			Detail: "3 wrong answers in a row"},
		"n1: n2 does not answer": {Kind: cluster.SuspicionIncident, Node: "n2", By: "n1", Detail: "does not answer"},
		"n1: n2 answers again":   {Kind: cluster.RecoveryIncident, Node: "n2", By: "n1", Detail: "answers again"},
		"the nodes disagree (n1: a; n2: b)": {Kind: cluster.NoMajorityIncident, Detail: "the nodes disagree",
			Expected: "a majority", Answered: "n1: a; n2: b; "},
	} {
		if got := describeIncident(&incident); got != want {
			t.Errorf("%+v is described as %q, want %q", incident, got, want)
		}
	}
}
