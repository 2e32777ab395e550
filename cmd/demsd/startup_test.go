package main

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

// newTestStartup returns a startup for a cluster of three nodes, and the buffers that it prints to.
func newTestStartup(t *testing.T) (s *startup, stdout, stderr *bytes.Buffer) {
	t.Helper()
	d := newTestDev(t)
	stdout, stderr = &bytes.Buffer{}, &bytes.Buffer{}
	d.stdout, d.stderr = stdout, stderr
	return newStartup(d, planLayout(t, d), []string{defaultListen}), stdout, stderr
}

// fail reports several failures of a node in a row, and returns the last result.
func (s *startup) fail(name, reason string, times int) (err error) {
	for i := range times {
		err = s.nodeFailed(failure{name, reason, statusFailed, i + 1})
	}
	return err
}

func states(n1, n2, n3 cluster.NodeState) cluster.Status {
	nodes := []cluster.NodeView{{ID: "n1", State: n1}, {ID: "n2", State: n2}, {ID: "n3", State: n3}}
	return cluster.Status{Level: cluster.MaxLevel, Nodes: nodes}
}

// TestReadyWaitsForTheWholeCluster shows that a majority is enough only if the other nodes have
// failed or are late.
func TestReadyWaitsForTheWholeCluster(t *testing.T) {
	for name, test := range map[string]struct {
		n3       cluster.NodeState
		failures int
		late     bool
		ready    bool
		reason   string
	}{
		"all healthy":       {n3: "healthy", ready: true},
		"one starts":        {n3: "down"},
		"one failed once":   {n3: "down", failures: 1},
		"one does not":      {n3: "down", failures: 2, ready: true, reason: "n3 does not start: disk"},
		"one is late":       {n3: "replacing", late: true, ready: true, reason: "it is replacing"},
		"one was unlucky":   {n3: "healthy", failures: 2, ready: true},
		"one was forgotten": {late: true, ready: true, reason: "it is unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			s, stdout, stderr := newTestStartup(t)
			if err := s.fail("n3", "disk", test.failures); err != nil {
				t.Fatal(err)
			}
			ready, err := s.tryPrintReady(states("healthy", "healthy", test.n3), test.late)
			line := ""
			if test.ready {
				line = "ready: http://127.0.0.1:8080\n"
			}
			if err != nil || ready != test.ready || stdout.String() != line {
				t.Errorf("ready: %t, %v; it wrote %q", ready, err, stdout)
			}
			if !strings.Contains(stderr.String(), test.reason) || test.reason == "" && stderr.Len() > 0 {
				t.Errorf("standard error says %q, want %q", stderr, test.reason)
			}
		})
	}
}

// TestNoMajorityStarts shows that the start fails if two of three nodes fail, with an error that includes both causes.
func TestNoMajorityStarts(t *testing.T) {
	s, _, _ := newTestStartup(t)
	if err := s.fail("n1", "no space left", 5); err != nil {
		t.Errorf("one of three: %v", err)
	}
	err := s.fail("n3", "raft.db is corrupt", 2)
	for _, reason := range []string{"n1: no space left", "n3: raft.db is corrupt"} {
		if err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("two of three: %v, want %s", err, reason)
		}
	}
}

// TestAdvice shows that the advice on repairing a node is printed only once, unless it changes.
func TestAdvice(t *testing.T) {
	s, _, stderr := newTestStartup(t)
	s.ready = true
	folder := filepath.Join(s.dev.dataDir, "n2")
	replace := "  demsctl --endpoint http://127.0.0.1:8080 cluster replace n2\n"
	for i, test := range []struct {
		reason string
		status int
		want   string
	}{
		{"no space left on device", statusFailed, "It will keep being restarted until that is fixed"},
		{"still no space left on device", statusFailed, ""},
		{"raft.db is corrupt", statusDamaged, "  mv " + folder + " " + folder + ".$(date +%s)\n" + replace},
		{"the data directory is empty, according to n1", statusLostData, "terminal:\n" + replace},
		{"the data directory is empty, according to n3", statusLostData, ""},
	} {
		stderr.Reset()
		if err := s.nodeFailed(failure{"n2", test.reason, test.status, persistentFailures + i}); err != nil {
			t.Fatal(err)
		}
		if got := stderr.String(); !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: it says %q, want %q", test.reason, got, test.want)
		}
	}
}

// TestAdviceWithoutAMajority damages the data directories of a running cluster, one after the other.
func TestAdviceWithoutAMajority(t *testing.T) {
	const reason = "raft.db is corrupt: replace this node" + replaceAdvicePrefix + " start it with an empty data directory"
	for nodes, spare := range map[int]int{1: 0, 2: 0, 3: 1, 4: 1, 5: 2} {
		for _, status := range []int{statusDamaged, statusLostData, statusFailed} {
			d, stderr := newTestDev(t), &bytes.Buffer{}
			d.nodes, d.stderr = nodes, stderr
			s := newStartup(d, planLayout(t, d), []string{defaultListen})
			s.ready = true

			for i := range nodes {
				stderr.Reset()
				if err := s.nodeFailed(failure{d.nodeID(i), reason, status, persistentFailures}); err != nil {
					t.Fatal(err)
				}

				got := stderr.String()
				replaces := regexp.MustCompile(`cluster replace|replace this|empty|mv |nodes keep running`).MatchString(got)
				keeps := strings.Contains(got, "keep all data directories")
				if replaces != (i < spare) || keeps == replaces || !strings.Contains(got, "raft.db is corrupt") {
					t.Errorf("%d of %d nodes fail with status %d:\n%s", i+1, nodes, status, got)
				}
			}
		}
	}
}

func TestAdviceCountsARepairedNode(t *testing.T) {
	d, stderr := newTestDev(t), &bytes.Buffer{}
	d.nodes, d.stderr = 3, stderr
	s := newStartup(d, planLayout(t, d), []string{defaultListen})
	s.ready = true

	synctest.Test(t, func(t *testing.T) {
		for i := range 2 {
			stderr.Reset()
			if err := s.nodeFailed(failure{d.nodeID(i), "raft.db is corrupt", statusDamaged, persistentFailures}); err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(stderr.String(), "cluster replace "+d.nodeID(i)) {
				t.Errorf("failure %d, while two nodes serve:\n%s", i+1, stderr)
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestAdviceDoesNotCountALateNode(t *testing.T) {
	s, _, stderr := newTestStartup(t)
	synctest.Test(t, func(t *testing.T) {
		if ready, err := s.tryPrintReady(states("healthy", "healthy", "down"), true); !ready || err != nil {
			t.Fatalf("ready: %t, %v", ready, err)
		}
		time.Sleep(time.Hour)

		stderr.Reset()
		if err := s.nodeFailed(failure{"n2", "raft.db is corrupt", statusDamaged, persistentFailures}); err != nil {
			t.Fatal(err)
		}
		if got := stderr.String(); !strings.Contains(got, "keep all data directories") || strings.Contains(got, "mv ") {
			t.Errorf("while only n1 serves:\n%s", got)
		}
	})
}

func TestAdviceAfterCrashesBlamesNoFolder(t *testing.T) {
	for _, ready := range []bool{false, true} {
		s, _, stderr := newTestStartup(t)
		s.ready = ready
		for _, name := range []string{"n1", "n2"} {
			if err := s.nodeFailed(failure{name, "fatal error: stack overflow", -1, persistentFailures}); err != nil {
				stderr.WriteString(err.Error())
			}
		}

		got := stderr.String()
		if !strings.Contains(got, "bugs.md") || regexp.MustCompile(`replace|restore|nodes keep running`).MatchString(got) {
			t.Errorf("ready is %t:\n%s", ready, got)
		}
	}
}

// TestReplayDoesNotTimeOut shows that dev waits beyond readyTimeout for nodes that are loading a snapshot or replaying
// their logs, but not for nodes that have no leader or do not respond.
func TestReplayDoesNotTimeOut(t *testing.T) {
	const replay = 10 * readyTimeout
	catchingUp, noLeader := cluster.Problem{Code: cluster.CatchingUp}, cluster.Problem{Code: cluster.NoLeader}
	for name, test := range map[string]struct {
		problems cluster.Problems
		loading  cluster.NodeID
		ready    bool
	}{
		"a replay":   {cluster.NewProblems(catchingUp), "", true},
		"no leader":  {cluster.NewProblems(catchingUp, noLeader), "", false},
		"no answer":  {cluster.NewProblems(cluster.Problem{Code: cluster.Unreachable}), "", false},
		"a snapshot": {cluster.NewProblems(cluster.Problem{Code: cluster.Unreachable}), "n2", true},
	} {
		s, _, _ := newTestStartup(t)
		s.isLoading = func(_ context.Context, id cluster.NodeID) bool { return id == test.loading }
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := s.await(t.Context(), func() (cluster.Status, bool) {
				if time.Since(began) > replay {
					return states("healthy", "healthy", "healthy"), true
				}
				status := states("down", "down", "down")
				for i := range status.Nodes {
					status.Nodes[i].Problems = test.problems
				}
				return status, false
			})
			if s.ready != test.ready || (err == nil) != test.ready {
				t.Errorf("%s: ready is %t after %v: %v", name, s.ready, time.Since(began), err)
			}
		})
	}
}

// TestCopyIsNotRestarted shows that a node that exits with statusTwin stops a cluster that is still starting. In a
// cluster that is ready, only that node stays down.
func TestCopyIsNotRestarted(t *testing.T) {
	d := newTestDev(t)
	stderr := &bytes.Buffer{}
	d.stderr = stderr
	s := newStartup(d, planLayout(t, d), []string{defaultListen})

	reason := s.nodeFailed(failure{"n2", "n2 answers elsewhere", statusTwin, 1})
	if !errors.Is(reason, errCopy) || s.nodeIsCopy(reason) == nil {
		t.Errorf("the cluster starts after %v", reason)
	}

	s.ready = true
	if err := s.nodeIsCopy(reason); err != nil || !strings.Contains(stderr.String(), "n2 answers elsewhere") {
		t.Errorf("%v, and it says %q", err, stderr)
	}
}

// TestRestarts shows that the pause before a restart grows while the process fails or exits early, and that a process
// that ran for a while is restarted immediately.
func TestRestarts(t *testing.T) {
	var r restarts
	for i, test := range []struct {
		uptime   time.Duration
		failed   bool
		pause    time.Duration
		failures int
	}{
		{time.Minute, false, 0, 0},
		{2 * time.Second, true, minRestartPause, 1},
		{2 * time.Second, true, 2 * minRestartPause, 2},
		{0, false, 4 * minRestartPause, 0},
		{0, true, 8 * minRestartPause, 1},
		{minUptime, false, 0, 0},
		{minUptimeAfterFailure, true, 0, 1},
	} {
		if r.ended(test.uptime, test.failed); r != (restarts{test.pause, test.failures}) {
			t.Errorf("end %d: got %+v, want %+v", i+1, r, test)
		}
	}
	for range 100 {
		r.ended(0, true)
	}
	if r.pause != maxRestartPause {
		t.Errorf("after 100 failures: %v, want %v", r.pause, maxRestartPause)
	}
}
