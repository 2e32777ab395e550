package drill

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"dems/client"
	"dems/cluster"
	"dems/drill/report"
	"dems/internal/wait"
)

const (
	askInterval = 20 * time.Millisecond
	askTimeout  = 3 * time.Second // a front end waits half a second for nodes that do not answer
	maxStates   = 4096            // digests that are remembered; responding nodes are fewer indexes apart
)

// api is what a drill asks of front ends, as client.Client implements it.
type api interface {
	ClusterStatus(ctx context.Context) (*client.ClusterView, error)
	Incidents(ctx context.Context, from uint64) (*client.IncidentList, error)
	InjectFault(ctx context.Context, id cluster.NodeID, fault cluster.Fault) (*client.Injected, error)
	EndFaults(ctx context.Context) (*client.FaultsEnded, error)
	TransferLeadership(ctx context.Context, to cluster.NodeID) (*client.Transferred, error)
	ReplaceNode(ctx context.Context, id cluster.NodeID) (*client.Replacing, error)
}

// watch asks front ends about the cluster again and again. It is safe for concurrent use.
type watch struct {
	api   api
	clock func() time.Duration // since the drill began

	mu      sync.Mutex
	seen    observation
	changed chan struct{} // closed, and replaced, after each answer
}

func newWatch(api api, clock func() time.Duration) *watch {
	return &watch{api: api, clock: clock, changed: make(chan struct{}), seen: observation{
		wrong: make(map[cluster.Incarnation]bool), states: make(map[uint64]seenState),
		differing: make(map[uint64]string),
	}}
}

// run asks until ctx ends: for nodes and for incidents separately, because the response about nodes waits for those
// that are dead. Errors do not matter, as drills make them happen.
func (w *watch) run(ctx context.Context) {
	var running sync.WaitGroup
	for _, ask := range []func(context.Context) error{w.readStatus, w.readIncidents} {
		running.Go(func() {
			for wait.For(ctx, askInterval) {
				limited, cancel := context.WithTimeout(ctx, askTimeout)
				_ = ask(limited)
				cancel()
			}
		})
	}
	running.Wait()
}

func (w *watch) readStatus(ctx context.Context) error {
	asked := w.clock()
	view, err := w.api.ClusterStatus(ctx)
	if err == nil {
		w.update(func(o *observation) { o.takeView(view, asked, w.clock()) })
	}
	return err
}

func (w *watch) readIncidents(ctx context.Context) error {
	var from uint64
	w.read(func(o *observation) { from = o.last + 1 })
	list, err := w.api.Incidents(ctx, from)
	if err == nil {
		w.update(func(o *observation) { o.takeIncidents(list.Incidents, w.clock()) })
	}
	return err
}

func (w *watch) update(change func(*observation)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.seen)
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *watch) read(read func(*observation)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	read(&w.seen)
}

func (w *watch) incident(kind cluster.IncidentKind, of cluster.Incarnation, after uint64) (found seenIncident,
	ok bool) {
	w.read(func(o *observation) { found, ok = o.incident(kind, of, after) })
	return found, ok
}

// lateError says that something did not happen in time.
type lateError struct {
	of      invariant // the invariant that the timeout violates
	what    string
	limit   time.Duration
	problem string
}

func (e *lateError) Error() string {
	return fmt.Sprintf("timed out after %v waiting for %s (%s)", e.limit, e.what, e.problem)
}

// await waits until problem returns "" for what was seen. After the limit it returns a lateError.
func (w *watch) await(ctx context.Context, limit time.Duration, of invariant, what string,
	problem func(*observation) string) error {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		w.mu.Lock()
		said, changed := problem(&w.seen), w.changed
		w.mu.Unlock()
		if said == "" {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-timer.C:
			return &lateError{of: of, what: what, limit: limit, problem: said}
		case <-changed:
		}
	}
}

// observation is everything that a drill has seen of the cluster.
type observation struct {
	view      client.ClusterView // the last one
	asked     time.Duration      // when it was asked for
	last      uint64             // sequence of the last incident
	incidents []seenIncident     // of the drill, in log order
	leaders   []report.Leader    // the last one is the current leader
	wrong     map[cluster.Incarnation]bool
	states    map[uint64]seenState // by log index; those of wrong nodes do not count
	differing map[uint64]string    // where two correct nodes had different states, and which
}

// seenIncident is an incident with the time at which it was seen.
type seenIncident struct {
	cluster.Incident
	at time.Duration
}

// seenState is the first state that was seen of an index.
type seenState struct {
	digest cluster.Digest
	of     cluster.Incarnation
}

// takeView records a cluster status, and compares the nodes' digests at equal indexes. asked is the time of the
// request, and came is that of the response.
func (o *observation) takeView(view *client.ClusterView, asked, came time.Duration) {
	o.view, o.asked = *view, asked
	if len(o.leaders) == 0 || asked.Seconds() >= o.leaders[len(o.leaders)-1].From { // older responses say nothing new
		o.takeLeader(string(view.Leader), view.Term, came)
	}
	if len(o.states) > maxStates {
		clear(o.states)
	}
	for _, node := range view.Nodes {
		of := cluster.Incarnation{Node: node.ID, Number: node.Incarnation}
		if node.Applied == 0 || node.Digest == (cluster.Digest{}) || o.wrong[of] {
			continue
		}
		first, known := o.states[node.Applied]
		if !known {
			o.states[node.Applied] = seenState{node.Digest, of}
		} else if first.digest != node.Digest {
			o.differing[node.Applied] = fmt.Sprintf("at index %d %s/%d has the state %s and %s/%d has %s",
				node.Applied, first.of.Node, first.of.Number, first.digest, of.Node, of.Number, node.Digest)
		}
	}
}

// takeIncidents records further incidents. A new leader is seen in them first.
func (o *observation) takeIncidents(incidents []cluster.Incident, came time.Duration) {
	for _, incident := range incidents {
		o.last = incident.Sequence
		o.incidents = append(o.incidents, seenIncident{incident, came})
		if incident.Kind == cluster.LeaderChangeIncident {
			o.takeLeader(string(incident.Node), 0, came)
		}
	}
}

// takeLeader records which node leads, "" if none is known. Incidents do not say in which term.
func (o *observation) takeLeader(node string, term uint64, at time.Duration) {
	if node == "" {
		term = 0
	}
	if len(o.leaders) > 0 {
		now := &o.leaders[len(o.leaders)-1]
		if now.Node == node {
			if now.Term == 0 {
				now.Term = term
			}
			return
		}
		now.To = at.Seconds()
	}
	o.leaders = append(o.leaders, report.Leader{Node: node, Term: term, From: at.Seconds()})
}

func (o *observation) incident(kind cluster.IncidentKind, of cluster.Incarnation, after uint64) (seenIncident, bool) {
	at := slices.IndexFunc(o.incidents, func(i seenIncident) bool {
		about := of == cluster.Incarnation{} || i.Node == of.Node && (of.Number == 0 || i.Incarnation == of.Number)
		return i.Sequence > after && i.Kind == kind && about
	})
	if at < 0 {
		return seenIncident{}, false
	}
	return o.incidents[at], true
}

func (o *observation) node(id cluster.NodeID) cluster.NodeView {
	if at := slices.IndexFunc(o.view.Nodes, func(n cluster.NodeView) bool { return n.ID == id }); at >= 0 {
		return o.view.Nodes[at]
	}
	return cluster.NodeView{ID: id, State: "not known"}
}

func (o *observation) applied() uint64 {
	largest := uint64(0)
	for _, node := range o.view.Nodes {
		largest = max(largest, node.Applied)
	}
	return largest
}

// unwell returns "" if the latest cluster status shows exactly nodes, all as healthy voters that have applied index,
// and one as the leader. Otherwise it returns the reason. Unless after is 0, the status must have been requested later
// than that.
func (o *observation) unwell(nodes []cluster.NodeID, after time.Duration, index uint64) string {
	if o.asked <= after && after > 0 {
		return "no newer status of the nodes has arrived"
	}
	for _, id := range nodes {
		switch node := o.node(id); {
		case node.State != cluster.Healthy || node.Suffrage != cluster.Voter:
			return fmt.Sprintf("%s is %s, suffrage %s", id, node.State, node.Suffrage)
		case node.Applied < index:
			return fmt.Sprintf("%s has applied %d of %d", id, node.Applied, index)
		}
	}
	if len(o.view.Nodes) != len(nodes) {
		return fmt.Sprintf("there are %d nodes instead of the expected %d", len(o.view.Nodes), len(nodes))
	}
	if !slices.Contains(nodes, o.view.Leader) {
		return "no leader is known"
	}
	return ""
}
