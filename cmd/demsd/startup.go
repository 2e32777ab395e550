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
	"dems/internal/program/quote"
	"dems/internal/wait"
	"dems/node/storage"
	"dems/quorum"
)

const (
	// readyTimeout is how long a development cluster may take until a majority answers. Loading a snapshot and replaying
	// the log do not count, because they take the longer the larger the state is.
	readyTimeout = time.Minute
	// loadingInterval is how often dev asks its nodes whether they still load their folders, while no majority answers.
	loadingInterval = 10 * time.Second
	// lateTimeout is how much longer than a majority the other nodes may take to be healthy.
	lateTimeout = 10 * time.Second
	// readyInterval is how often the cluster is looked at.
	readyInterval = 20 * time.Millisecond
	// persistentFailures is how many failures in a row mean that a node does not start. Some failures are gone
	// at the next start.
	persistentFailures = 2
	// crashAdvice is for nodes that have ended without an exit status.
	crashAdvice = "If a node crashes, see docs/operating/bugs.md."
)

// startup is the start of a development cluster. It prints the ready line when every node is
// healthy, or when a majority is and the others have failed. It prints why those failed and how to
// mend them, also later, while the cluster runs.
type startup struct {
	dev    *dev
	layout *layout
	urls   []string // of the front ends
	token  string   // an operator's, "" if clients need none

	// isLoading reports whether a node answers that it opens its data folder. The status of the cluster does not tell.
	isLoading func(ctx context.Context, id cluster.NodeID) bool

	mu      sync.Mutex
	ready   bool
	left    map[cluster.NodeID]bool // removed since the start
	fails   map[string]outage       // why nodes do not start, by name
	advised map[string]string       // the last advice for each of them
}

// outage is the last failure of a node that does not start.
type outage struct {
	failure
	at time.Time // when the node ended; zero if it runs, but is late
}

// isOver reports whether the node has stayed up since its restart.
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

// frontEndFailed returns an error, which ends the cluster, unless the cluster is ready.
func (s *startup) frontEndFailed(f failure) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ready {
		return nil
	}
	return fmt.Errorf("%s could not start: %s", f.process, f.reason)
}

// nodeFailed records why a node does not start. It returns an error, which ends the cluster, when
// too few nodes are left for a majority. It returns errCopy for a node whose original answers.
func (s *startup) nodeFailed(f failure) error {
	if f.status == statusTwin {
		return fmt.Errorf("%s %w: %s", f.process, errCopy, f.reason)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if f.times < persistentFailures || f.status == statusBug && f.times == persistentFailures { // after two, such a node stays up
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

// errCopy is the error of a node that has ended with statusTwin.
var errCopy = errors.New("is not started again")

// nodeIsCopy returns an errCopy, which ends the cluster, unless the cluster is ready. Then the node has
// moved out of it, and the error is only printed.
func (s *startup) nodeIsCopy(reason error) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.ready {
		return reason
	}
	_, err := fmt.Fprintln(s.dev.stderr, reason)
	return err
}

// nodeLeft records and says that a node was removed from the cluster.
func (s *startup) nodeLeft(id cluster.NodeID) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.left[id] = true
	delete(s.fails, string(id))
	_, err := fmt.Fprintf(s.dev.stderr, "%s was removed from the cluster and is not started again; %s is kept.\n",
		id, s.dev.nodeDir(id))
	return err
}

// noMajorityLocked returns the error that there is no cluster, with the reasons and what to do.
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
	case statuses[statusBug]: // the nodes have said what to do
	case statuses[-1]:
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

// awaitReady waits until the cluster is ready. It returns an error if no majority is healthy in time.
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

// await is announce, with a function that returns the status of the cluster and reports whether it serves.
func (s *startup) await(ctx context.Context, poll func() (cluster.Status, bool)) error {
	var servingSince time.Time     // since when there is one
	isStuck := false               // a majority is, and that has been reported
	lastLoadingCheck := time.Now() // whether nodes load their folders
	isPrepared := false            // prepareCity has run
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
		case isStuck: // the servers stay up, so that the status can be read, and slow nodes may still get through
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
			timeoutStart = time.Now() // the front ends need a moment to become ready now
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

// reportLoading reports whether one of dev's nodes still loads its folder. It prints that once for each node, and
// notes those nodes in printed.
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

// reportStuck prints the problem of a cluster of which a majority is stuck, and reports whether it has that problem.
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

// isSettled reports whether every front end is ready, the level is known, and the cluster has the addresses of dev's
// nodes.
func (s *startup) isSettled(ctx context.Context, api *client.Client, status cluster.Status) bool {
	if !s.dev.isPending { // otherwise the front ends are waiting for prepareCity
		for _, url := range s.urls {
			if _, err := askFrontEnd(ctx, url); err != nil {
				return false
			}
		}
	}
	if status.Level == 0 {
		return false
	}

	for _, n := range status.Nodes {
		address := s.layout.addresses[n.ID]
		hasMoved := n.Phase == cluster.Joined && n.State == cluster.Healthy && n.Address != address
		if !hasMoved || !slices.Contains(s.layout.own, n.ID) {
			continue
		}

		// Its port was taken. Nodes that dev does not run learn the new one only from the cluster.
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

// tryPrintReady prints the ready line if every node is healthy or has failed. If late, the missing nodes
// have failed.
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
	settings := "" // that demsctl does not have by itself
	if urls := strings.Join(s.urls, ","); urls != "http://"+defaultListen {
		settings += " DEMS_ENDPOINTS=" + urls
	}
	if s.token != "" {
		settings += " DEMS_KEY=" + quote.Shell(s.dev.tokenKey())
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

// adviseLocked says on standard error why a node does not start and how to mend it. It does not
// repeat the last advice.
func (s *startup) adviseLocked(f failure) error {
	if f.status == statusBug { // the other nodes may have it, too
		_, err := fmt.Fprintf(s.dev.stderr, "%s has failed: %s\n", f.process, f.reason)
		return err
	}

	remedy := s.remedy(f)
	switch {
	case f.status == -1: // the other nodes may crash next, and no folder is to blame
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

// cause returns what a node has said, without the command to replace it. Only dev knows whether that can work, and with
// which endpoint.
func (f failure) cause() string {
	cause, _, _ := strings.Cut(f.reason, replaceAdvicePrefix)
	return strings.TrimSuffix(cause, ": "+storage.ErrReplace.Error())
}

// hasMajorityLocked reports whether the present members that do not keep failing are a majority.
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

// withoutMajority returns what to do if too many nodes do not start. Each folder may be the last copy then.
func (s *startup) withoutMajority() string {
	return fmt.Sprintf("Without a majority, no node can be replaced, so keep all data directories. Fix the cause "+
		"(the logs are in %s),\n"+
		"save what is left in a directory (demsd recover), restore a backup (demsd restore), or start afresh with "+
		"another --data-dir",
		filepath.Join(s.dev.dataDir, "*", "log"))
}

// remedy returns what to do about a node that does not start. Except after a crash, that needs a majority.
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
			quote.Shell(folder), replace)
	}
	return fmt.Sprintf("It will keep being restarted until that is fixed; its log is %s\n"+
		"If nothing else helps, replace it by running this in another terminal:\n"+
		"%s", filepath.Join(folder, "log"), replace)
}
