package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/internal/program/safetext"
	"dems/internal/wait"
	"dems/node/storage"
	"dems/quorum"
)

const (
	// readyTimeout is how long dev waits for a majority of the nodes to become healthy. Time spent loading a snapshot
	// or replaying the log does not count, because it grows with the size of the state.
	readyTimeout = time.Minute
	// loadingInterval is how often dev, while it waits for a majority, asks its nodes whether they are still loading
	// their data directories.
	loadingInterval = 10 * time.Second
	// lateTimeout is how long dev waits for the remaining nodes once a majority is healthy.
	lateTimeout = 10 * time.Second
	// readyInterval is how often dev polls the cluster status during the start.
	readyInterval = 20 * time.Millisecond
	// persistentFailures is the number of consecutive failures after which dev reports that a node does not start. A
	// single failure is often gone at the next start.
	persistentFailures = 2
	// crashAdvice is printed for a node that failed without an exit status, which usually means that it crashed.
	crashAdvice = "If a node crashes, see docs/operating/bugs.md."
)

// startup tracks the start of a development cluster. It prints the "ready:" line once every node is healthy, or once a
// majority is healthy and the other nodes have failed. For each node that keeps failing, it prints the cause and how to
// repair the node, and it continues to do so after the cluster is ready.
type startup struct {
	dev    *dev
	layout *layout
	urls   []string // of the front ends
	token  string   // an operator's token, or "" if clients need none

	// isLoading reports whether node id responds that it is still opening its data directory. The cluster status does
	// not show that. Tests replace the function.
	isLoading func(ctx context.Context, id cluster.NodeID) bool

	mu      sync.Mutex
	ready   bool
	left    map[cluster.NodeID]bool // the nodes that were removed from the cluster since dev started
	fails   map[string]outage       // the nodes that keep failing, by ID
	advised map[string]string       // the advice that was last printed for each node in fails
}

// outage is the most recent failure of a node that keeps failing.
type outage struct {
	failure
	at time.Time // when the node exited; zero if it is running, but was not healthy within lateTimeout
}

// isOver reports whether the node has recovered: since this failure, enough time has passed for it to be restarted and
// to run for minUptimeAfterFailure. Another failure would have replaced o.
func (o outage) isOver() bool {
	return !o.at.IsZero() && time.Since(o.at) >= maxRestartPause+minUptimeAfterFailure
}

func newStartup(d *dev, l *layout, frontEnds []string) *startup {
	s := &startup{
		dev: d, layout: l, left: map[cluster.NodeID]bool{}, fails: map[string]outage{}, advised: map[string]string{},
	}
	for _, address := range frontEnds {
		s.urls = append(s.urls, "http://"+address)
	}

	s.isLoading = func(ctx context.Context, id cluster.NodeID) bool {
		ctx, cancel := context.WithTimeout(ctx, healthTimeout)
		defer cancel()
		_, err := nodeStatus(ctx, d.pkiDir(), id, l.addresses[id])
		return isStarting(err)
	}
	return s
}

// frontEndFailed handles the failure of a front end. Before the cluster is ready, it returns an error, which stops the
// cluster. Afterwards it returns nil, so the front end is restarted.
func (s *startup) frontEndFailed(f failure) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ready {
		return nil
	}
	return fmt.Errorf("%s could not start: %s", f.process, f.reason)
}

// nodeFailed handles the failure of a node. If it returns nil, the node is restarted.
//
// It returns errCopy if the same node is running elsewhere. Before the cluster is ready, it also returns an error,
// which stops the cluster, if too few nodes are left for a majority.
func (s *startup) nodeFailed(f failure) error {
	if f.status == statusTwin {
		return fmt.Errorf("%s %w: %s", f.process, errCopy, f.reason)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if f.times < persistentFailures || f.status == statusBug && f.times == persistentFailures {
		// The next start may still succeed. A node that has hit a bug gets one more attempt: after two failures at the
		// same log entry, it stops trying that entry, stays up, and reports that it is stuck.
		delete(s.fails, f.process)
		delete(s.advised, f.process)
		return nil
	}
	s.fails[f.process] = outage{f, time.Now()}
	nodes := len(s.layout.addresses)
	if !s.ready && len(s.fails) > nodes-quorum.Majority(nodes) {
		return s.noMajorityLocked("a majority of the nodes failed to start")
	}
	if s.ready {
		return s.adviseLocked(f)
	}
	return nil
}

// errCopy marks the failure of a node that exited with statusTwin: its data directory is a copy, and the original node
// is running elsewhere.
var errCopy = errors.New("is not started again")

// nodeIsCopy handles reason, which wraps errCopy. Before the cluster is ready, it returns reason, which stops the
// cluster. Afterwards it only prints reason, because the node has moved to a process outside dev, and the cluster can
// continue.
func (s *startup) nodeIsCopy(reason error) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.ready {
		return reason
	}
	_, err := fmt.Fprintln(s.dev.stderr, reason)
	return err
}

// nodeLeft records and prints that node id was removed from the cluster.
func (s *startup) nodeLeft(id cluster.NodeID) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.left[id] = true
	delete(s.fails, string(id))
	_, err := fmt.Fprintf(s.dev.stderr, "%s was removed from the cluster and is not started again; %s is kept.\n",
		id, s.dev.nodeDir(id))
	return err
}

// noMajorityLocked returns the error for a cluster that cannot start. The parameter what is the first line of its text.
// The cause of each node's failure and advice follow.
func (s *startup) noMajorityLocked(what string) error {
	text := &strings.Builder{}
	text.WriteString(what)
	for _, name := range slices.Sorted(maps.Keys(s.fails)) {
		fmt.Fprintf(text, "\n  %s: %s", name, s.fails[name].cause())
	}

	statuses := map[int]bool{}
	for _, o := range s.fails {
		statuses[o.status] = true
	}
	switch {
	case statuses[statusBug]: // the nodes' own messages already include the advice
	case statuses[-1]: // a node has no exit status, so it has probably crashed
		fmt.Fprintf(text, "\n"+
			"Keep all data directories. The logs are in %s\n"+
			"%s", filepath.Join(s.dev.dataDir, "*", "log"), crashAdvice)
	default:
		text.WriteString("\n" + s.withoutMajority())
	}
	return errors.New(text.String())
}

// clientConfig returns the configuration of an operator's client.
func (s *startup) clientConfig(timeout time.Duration) client.Config {
	config := client.Config{Endpoints: s.urls, Timeout: timeout}
	if s.token != "" {
		config.Token = func(dems.UserID) (string, error) { return s.token, nil }
	}
	return config
}

// awaitReady waits until the cluster is ready, and prints the "ready:" line. It returns an error if no majority becomes
// healthy in time.
func (s *startup) awaitReady(ctx context.Context) error {
	api, err := client.New(s.clientConfig(healthTimeout))
	if err != nil {
		return err
	}
	defer api.Close()

	return s.await(ctx, func() (status cluster.Status, serves bool) {
		if view, err := api.ClusterStatus(ctx); err == nil {
			status = view.Status
		}
		return status, hasHealthyMajority(status) && s.isSettled(ctx, api, status)
	})
}

// await implements awaitReady. poll returns the cluster status, and reports whether the cluster serves requests.
// Setting timeoutStart below gives the cluster another readyTimeout.
func (s *startup) await(ctx context.Context, poll func() (cluster.Status, bool)) error {
	var servingSince time.Time     // zero while the cluster does not serve requests
	isStuck := false               // a majority of the nodes is stuck, and that has been printed
	lastLoadingCheck := time.Now() // when reportLoading last ran
	isPrepared := false            // prepareCity has run, so any settings for --city and --zone are applied
	loading := map[cluster.NodeID]bool{}
	for timeoutStart := time.Now(); ; {
		status, serves := poll()
		if !serves {
			servingSince = time.Time{}
		} else if servingSince.IsZero() {
			servingSince = time.Now()
		}
		isStuck = !serves && (isStuck || s.reportStuck(status))
		switch {
		case isStuck:
			// Keep the servers running, so that the user can read the cluster status. Nodes that were only slow may
			// also still get past the log entry.
			timeoutStart = time.Now()
		case servingSince.IsZero() && slices.ContainsFunc(status.Nodes, isReplaying):
			timeoutStart = time.Now()
		case servingSince.IsZero() && time.Since(lastLoadingCheck) > loadingInterval:
			if s.reportLoading(ctx, loading) {
				timeoutStart = time.Now()
			}
			lastLoadingCheck = time.Now()
		case servingSince.IsZero() && time.Since(timeoutStart) > readyTimeout:
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.noMajorityLocked(fmt.Sprintf("no majority of the nodes is healthy after %v", readyTimeout))
		case !servingSince.IsZero() && !isPrepared:
			if err := s.prepareCity(ctx); err != nil {
				return err
			}
			isPrepared = true
			timeoutStart = time.Now() // the front ends were waiting for the settings, and become ready only now
			continue
		case !servingSince.IsZero():
			if ready, err := s.tryPrintReady(status, time.Since(servingSince) > lateTimeout); ready || err != nil {
				return err
			}
		}
		if !wait.For(ctx, readyInterval) {
			return nil
		}
	}
}

// reportLoading reports whether one of dev's nodes is still loading its data directory. It prints a message about the
// first such node, unless that node is in printed, and adds the node to printed.
func (s *startup) reportLoading(ctx context.Context, printed map[cluster.NodeID]bool) bool {
	at := slices.IndexFunc(s.layout.own, func(id cluster.NodeID) bool { return s.isLoading(ctx, id) })
	if at < 0 {
		return false
	}

	if id := s.layout.own[at]; !printed[id] {
		printed[id] = true
		fmt.Fprintf(s.dev.stderr, "%s is still opening its data directory, so dev is waiting for it; its log is %s\n",
			id, filepath.Join(s.dev.nodeDir(id), "log"))
	}
	return true
}

// isReplaying reports whether a node needs nothing but time to apply its log.
func isReplaying(n cluster.NodeView) bool {
	return n.Problems.Has(cluster.CatchingUp) && !n.Problems.Has(cluster.NoLeader)
}

// reportStuck reports whether a majority of the nodes is stuck because of a bug. If so, it prints their problems.
func (s *startup) reportStuck(status cluster.Status) bool {
	var lines []string
	for _, n := range status.Nodes {
		for _, problem := range n.Problems.All() {
			if problem.Code == cluster.Stuck {
				lines = append(lines, fmt.Sprintf("%s is stuck. %s", n.ID, problem.Detail))
			}
		}
	}
	if len(lines) < quorum.Majority(len(status.Nodes)) {
		return false
	}

	fmt.Fprintln(s.dev.stderr, strings.Join(lines, "\n"))
	return true
}

// isSettled reports whether every front end is ready, the feature level is set, and the cluster has recorded the
// current addresses of dev's nodes. It asks the cluster to record any address that has changed.
func (s *startup) isSettled(ctx context.Context, api *client.Client, status cluster.Status) bool {
	if !s.dev.isPending { // otherwise the front ends stay unready until prepareCity has applied the settings
		for _, url := range s.urls {
			if _, err := askFrontEnd(ctx, url); err != nil {
				return false
			}
		}
	}
	if status.Level < cluster.Floor {
		return false
	}

	for _, n := range status.Nodes {
		address := s.layout.addresses[n.ID]
		hasMoved := n.Phase == cluster.Joined && n.State == cluster.Healthy && n.Address != address
		if !hasMoved || !slices.Contains(s.layout.own, n.ID) {
			continue
		}

		// The node's recorded port was in use, so dev chose another. Nodes that dev does not run can learn the new
		// address only from the cluster.
		if _, err := api.PutNode(ctx, n.ID, address); err != nil {
			slog.Warn("could not record the new address of a node yet; retrying", "node", n.ID, "error", err)
			return false
		}
	}
	return true
}

func hasHealthyMajority(status cluster.Status) bool {
	voters, healthy := 0, 0
	for _, n := range status.Nodes {
		if n.Phase == cluster.Joining {
			continue
		}

		voters++
		if n.State == cluster.Healthy {
			healthy++
		}
	}
	return healthy >= quorum.Majority(voters)
}

// tryPrintReady prints the "ready:" line and returns true if each of dev's nodes is healthy, has failed or was removed.
// If late is true, lateTimeout has passed, and a node that is still not healthy counts as failed.
func (s *startup) tryPrintReady(status cluster.Status, late bool) (ready bool, err error) {
	states := map[string]cluster.NodeState{}
	for _, n := range status.Nodes {
		states[string(n.ID)] = n.State
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range s.layout.own {
		name := string(id)
		switch {
		case states[name] == cluster.Healthy:
			delete(s.fails, name)
		case s.fails[name].reason != "" || s.left[id]:
		case !late:
			return false, nil
		default:
			reason := fmt.Sprintf("%v after a majority was healthy, it is %s", lateTimeout, cmp.Or(states[name], "unknown"))
			s.fails[name] = outage{failure: failure{process: name, reason: reason}}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.fails)) {
		if err := s.adviseLocked(s.fails[name].failure); err != nil {
			return false, err
		}
	}
	s.ready = true
	settings := "" // the variables for which demsctl's defaults do not fit this cluster
	if urls := strings.Join(s.urls, ","); urls != "http://"+defaultListen {
		settings += " DEMS_ENDPOINTS=" + urls
	}
	if s.token != "" {
		settings += " DEMS_KEY=" + safetext.ShellWord(s.dev.tokenKey())
	}
	if settings != "" {
		_, err = fmt.Fprintf(s.dev.stderr, "For demsctl, in another terminal:\n  export%s\n", settings)
	}
	if err == nil {
		_, err = fmt.Fprint(s.dev.stderr, upgradeAdvice(status.Level, s.urls[0]))
	}
	if err == nil {
		_, err = fmt.Fprintf(s.dev.stdout, "ready: %s\n", s.urls[0])
	}
	return true, err
}

// adviseLocked prints on standard error why a node does not start, and how to repair it. Except after a bug, it prints
// nothing if the advice is the same as the last time.
func (s *startup) adviseLocked(f failure) error {
	if f.status == statusBug {
		// Do not suggest replacing the node, because the other nodes may hit the same bug.
		_, err := fmt.Fprintf(s.dev.stderr, "%s has failed: %s\n", f.process, f.reason)
		return err
	}

	remedy := s.remedy(f)
	switch {
	case f.status == -1:
		// The node crashed. Do not promise that the other nodes continue, because they may crash next, and do not
		// suggest a recovery, because nothing points to the data directory.
	case s.hasMajorityLocked():
		remedy = "The other nodes continue without it. " + remedy
	default:
		remedy = s.withoutMajority() + "\n"
	}
	if s.advised[f.process] == remedy {
		return nil
	}
	s.advised[f.process] = remedy
	_, err := fmt.Fprintf(s.dev.stderr, "%s does not start: %s\n%s", f.process, f.cause(), remedy)
	return err
}

// cause returns the node's error message without its advice on replacing the node. dev prints its own advice, because
// only dev knows whether a majority is left for a replacement, and which endpoint to use.
func (f failure) cause() string {
	cause, _, _ := strings.Cut(f.reason, replaceAdvicePrefix)
	return strings.TrimSuffix(cause, ": "+storage.ErrReplace.Error())
}

// hasMajorityLocked reports whether a majority of the current members is running, which means that they do not keep
// failing.
func (s *startup) hasMajorityLocked() bool {
	topology := s.dev.storedTopology()
	members := topology.Nodes(cluster.Joined, cluster.Leaving)
	needed := quorum.Majority(len(members))

	running := slices.DeleteFunc(members, func(id cluster.NodeID) bool {
		last, hasFailed := s.fails[string(id)]
		return hasFailed && !last.isOver()
	})
	return len(running) >= needed
}

// withoutMajority returns the advice for a cluster in which too many nodes fail. It tells the user to keep all data
// directories, because any of them may hold the last copy of the data.
func (s *startup) withoutMajority() string {
	return fmt.Sprintf("Without a majority, no node can be replaced, so keep all data directories. Fix the cause "+
		"(the logs are in %s),\n"+
		"save what is left in a directory (demsd recover), restore a backup (demsd restore), or start afresh with "+
		"another --data-dir",
		filepath.Join(s.dev.dataDir, "*", "log"))
}

// remedy returns the advice for a node that does not start. Except after a crash, the advice is to replace the node,
// which works only while a majority is running.
func (s *startup) remedy(f failure) string {
	folder := filepath.Join(s.dev.dataDir, f.process)
	replace := fmt.Sprintf("  demsctl --endpoint %s cluster replace %s\n", s.urls[0], f.process)
	switch f.status {
	case -1:
		return fmt.Sprintf("It is being restarted; its log is %s\n%s\n", filepath.Join(folder, "log"), crashAdvice)
	case statusLostData:
		return "To replace it, run this in another terminal:\n" + replace
	case statusDamaged:
		return fmt.Sprintf("To empty and replace it, run this in another terminal:\n  mv %[1]s %[1]s.$(date +%%s)\n%s",
			safetext.ShellWord(folder), replace)
	}
	return fmt.Sprintf("It will keep being restarted until that is fixed; its log is %s\n"+
		"If nothing else helps, replace it by running this in another terminal:\n"+
		"%s", filepath.Join(folder, "log"), replace)
}
