package drill

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/drill/history"
	"dems/drill/report"
	"dems/drill/target"
	"dems/drill/traffic"
	"dems/internal/wait"
)

// Durations in the fake cluster.
const (
	electionTakes = 80 * time.Millisecond
	startTakes    = 200 * time.Millisecond
	convictTakes  = 30 * time.Millisecond
	removeTakes   = 40 * time.Millisecond
	rejoinTakes   = 700 * time.Millisecond
	statusTakes   = 500 * time.Millisecond // if a node does not answer
	cutTakes      = 50 * time.Millisecond
)

// fakeNode is a node of a fake cluster.
type fakeNode struct {
	id          cluster.NodeID
	incarnation uint64
	down        bool // killed, or still starting
	paused      bool
	cut         bool
	removed     bool // until it is a voter again
	quarantined bool
	removals    int
	wrong       bool
	digest      string // if it differs from that of the others
}

func (a *fakeNode) answers() bool { return !a.down && !a.paused && !a.cut }

// fakeCluster is all that a drill works with: the front ends, the processes and the clients. It
// runs in virtual time.
type fakeCluster struct {
	t        *testing.T
	recorder *history.Recorder

	mu        sync.Mutex
	nodes     []*fakeNode
	leader    cluster.NodeID
	term      uint64
	index     uint64
	incidents []cluster.Incident
	actions   []string                   // of the drill, such as "kill n1"
	failures  map[string]error           // by the beginning of the action that fails
	hook      func(action string)        // called after each action
	ignored   map[cluster.FaultKind]bool // faults without an effect
	elects    bool                       // the nodes elect a new leader
	frozen    bool                       // clients are not answered
	accused   cluster.NodeID             // accused after each action
	full      bool                       // the history is full
	findings  []report.Invariant         // of the load
	ran       bool                       // the load has run and ended
	timers    []*time.Timer              // see after
	settleErr error                      // result of Settle
	servesErr error                      // result of Serves
}

func newFakeCluster(t *testing.T, nodes int) *fakeCluster {
	w := &fakeCluster{t: t, leader: "n1", term: 2, index: 10, elects: true, failures: map[string]error{},
		ignored: map[cluster.FaultKind]bool{}}
	for number := 1; number <= nodes; number++ {
		w.nodes = append(w.nodes, &fakeNode{id: cluster.NodeID(fmt.Sprintf("n%d", number)), incarnation: 1})
	}
	w.addIncident(cluster.LeaderChangeIncident, w.nodes[0], "leads in term 2")
	return w
}

// drill returns a drill of the cluster.
func (w *fakeCluster) drill(config Config) *drill {
	config.Target, config.Endpoints = w, []string{"http://127.0.0.1:1"}
	if config.Seed == 0 {
		config.Seed = 7
	}
	if err := config.Validate(); err != nil {
		w.t.Fatal(err)
	}
	d := newDrill(config.withDefaults(), nil)
	w.recorder = d.recorder
	d.settingsAPI = new(fakeSettings)
	d.api, d.watch = w, newWatch(w, d.recorder.Elapsed)
	d.prepare = func(context.Context) (load, error) { return w, w.act("prepare") }
	d.judge = func(context.Context, []history.Operation) Judgement {
		return Judgement{Histories: report.Histories{Checked: 1}, Wrong: report.Invariant{Name: "wrong answers"}}
	}
	return d
}

// act records an action and returns its error, if it fails. The caller does not hold the mutex.
func (w *fakeCluster) act(format string, arguments ...any) error {
	what := fmt.Sprintf(format, arguments...)
	w.mu.Lock()
	w.actions = append(w.actions, what)
	hook := w.hook
	var err error
	for beginning, failure := range w.failures {
		if strings.HasPrefix(what, beginning) {
			err = failure
		}
	}
	if w.accused != "" {
		w.addIncident(cluster.AccusationIncident, w.node(w.accused), "is said to be wrong")
	}
	w.mu.Unlock()
	if hook != nil {
		hook(what)
	}
	return err
}

// after calls a function with the mutex held, after a delay.
func (w *fakeCluster) after(delay time.Duration, do func()) {
	w.timers = append(w.timers, time.AfterFunc(delay, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		do()
	}))
}

func (w *fakeCluster) node(id cluster.NodeID) *fakeNode {
	at := slices.IndexFunc(w.nodes, func(a *fakeNode) bool { return a.id == id })
	if at < 0 {
		w.t.Errorf("no node %s", id)
		return &fakeNode{}
	}
	return w.nodes[at]
}

// addIncident adds an incident. It replaces an equal one of the last minute.
func (w *fakeCluster) addIncident(kind cluster.IncidentKind, of *fakeNode, detail string) {
	w.index++
	incident := cluster.Incident{
		Sequence: w.index, Time: time.Now(), Kind: kind, Node: of.id, Incarnation: of.incarnation, Detail: detail,
	}
	w.incidents = slices.DeleteFunc(w.incidents, func(earlier cluster.Incident) bool {
		again := earlier.Kind == incident.Kind && earlier.Node == incident.Node &&
			earlier.Incarnation == incident.Incarnation &&
			incident.Time.Sub(earlier.Time) < time.Minute
		if again {
			incident.Count = max(earlier.Count, 1) + 1
		}
		return again
	})
	w.incidents = append(w.incidents, incident)
}

// electSoon has the nodes elect another leader after a while if the present one does not answer.
func (w *fakeCluster) electSoon() {
	w.after(electionTakes, func() {
		if !w.elects || w.node(w.leader).answers() && !w.node(w.leader).removed {
			return
		}
		for _, a := range w.nodes {
			if a.answers() && !a.removed && a.id != w.leader {
				w.elect(a)
				return
			}
		}
	})
}

func (w *fakeCluster) elect(a *fakeNode) {
	w.leader, w.term = a.id, w.term+1
	w.addIncident(cluster.LeaderChangeIncident, a, fmt.Sprintf("leads in term %d", w.term))
}

// The front ends.

func (w *fakeCluster) ClusterStatus(ctx context.Context) (*client.ClusterView, error) {
	w.mu.Lock()
	waits := slices.ContainsFunc(w.nodes, func(a *fakeNode) bool { return !a.answers() })
	w.mu.Unlock()
	if waits && !wait.For(ctx, statusTakes) {
		return nil, &client.Error{Code: dems.Unavailable, Detail: "no front end answered in time"}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	view := &client.ClusterView{Status: cluster.Status{Leader: w.leader, Term: w.term, Level: cluster.MaxLevel}}
	for _, a := range w.nodes {
		node := cluster.NodeView{
			ID: a.id, Incarnation: a.incarnation, State: "healthy", Suffrage: cluster.Voter, Applied: w.index,
			Digest: cluster.DigestOf(fmt.Append(nil, w.index)),
		}
		if a.digest != "" {
			node.Digest = cluster.DigestOf([]byte(a.digest))
		}
		switch {
		case a.removed:
			node.State, node.Suffrage = "replacing", cluster.None
		case !a.answers():
			node.State = "down"
		}
		view.Nodes = append(view.Nodes, node)
	}
	return view, nil
}

func (w *fakeCluster) Incidents(_ context.Context, from uint64) (*client.IncidentList, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	list := &client.IncidentList{}
	for _, incident := range w.incidents {
		if incident.Sequence >= from {
			list.Incidents = append(list.Incidents, incident)
		}
	}
	return list, nil
}

func (w *fakeCluster) TransferLeadership(_ context.Context, to cluster.NodeID) (*client.Transferred, error) {
	if err := w.act("lead %s", to); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.after(time.Millisecond, func() { w.elect(w.node(to)) })
	return &client.Transferred{Leader: to}, nil
}

func (w *fakeCluster) ReplaceNode(_ context.Context, id cluster.NodeID) (*client.Replacing, error) {
	if err := w.act("replace %s", id); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.addIncident(cluster.ConvictionIncident, w.node(id), "asked for by an operator")
	w.rejoin(w.node(id))
	return &client.Replacing{}, nil
}

func (w *fakeCluster) InjectFault(_ context.Context, id cluster.NodeID, fault cluster.Fault) (*client.Injected, error) {
	what := fmt.Sprintf("%s %s", fault.Kind, id)
	if fault.Kind == cluster.Partition {
		what += fmt.Sprintf(" %s %s", fault.Direction, strings.Join(fault.Peers, ","))
	}
	if problem := fault.Check(); problem != "" {
		w.t.Errorf("%s: %s", what, problem)
	}
	if err := w.act("%s", what); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	a := w.node(id)
	switch fault.Kind {
	case cluster.WrongResults, cluster.WrongState:
		if !w.ignored[fault.Kind] {
			a.wrong = true
			a.digest = "wrong"
			w.after(convictTakes, func() { w.convict(a) })
		}
	case cluster.Partition:
		w.after(cutTakes, func() {
			if a.cut = true; a.id == w.leader {
				w.electSoon()
			}
		})
		w.after(fault.Lasts, func() { a.cut = false })
	}
	return &client.Injected{}, nil
}

func (w *fakeCluster) EndFaults(context.Context) (*client.FaultsEnded, error) {
	if err := w.act("end faults"); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, a := range w.nodes {
		a.cut = false
	}
	return &client.FaultsEnded{}, nil
}

// convict has a node convicted, removed and, unless that happened too often, added again.
func (w *fakeCluster) convict(a *fakeNode) {
	w.addIncident(cluster.ConvictionIncident, a, "")
	w.after(removeTakes, func() {
		w.addIncident(cluster.RemovalIncident, a, "")
		if a.removed = true; a.id == w.leader {
			w.elect(w.nodes[(slices.Index(w.nodes, a)+1)%len(w.nodes)])
		}
		if a.removals++; a.removals > cluster.MaxReplacementsPerHour {
			a.quarantined = true
			w.addIncident(cluster.QuarantineIncident, a, "")
		}
		a.incarnation, a.digest = a.incarnation+1, "" // it is emptied
		if !a.quarantined {
			w.rejoin(a)
		}
	})
}

func (w *fakeCluster) rejoin(a *fakeNode) {
	w.after(rejoinTakes, func() {
		a.removed, a.wrong, a.quarantined, a.digest = false, false, false, ""
		w.addIncident(cluster.ReadditionIncident, a, "")
	})
}

// The processes.

func (w *fakeCluster) Description() string { return "a fake cluster" }

func (w *fakeCluster) Nodes() []cluster.NodeID {
	var all []cluster.NodeID
	for _, a := range w.nodes {
		all = append(all, a.id)
	}
	return all
}

func (w *fakeCluster) Serves([]string) error { return w.servesErr }

// change records an action on a node's process, and applies it.
func (w *fakeCluster) change(what string, id cluster.NodeID, do func(a *fakeNode)) error {
	if err := w.act("%s %s", what, id); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	a := w.node(id)
	do(a)
	if a.id == w.leader && !a.answers() {
		w.electSoon()
	}
	return nil
}

func (w *fakeCluster) Do(_ context.Context, action target.Action, id cluster.NodeID) error {
	return w.change(string(action), id, func(a *fakeNode) {
		switch action {
		case target.Kill:
			a.down = true
		case target.Start:
			w.after(startTakes, func() { a.down = false })
		case target.Restart:
			a.down = true
			w.after(startTakes, func() { a.down = false })
		case target.Pause, target.Resume:
			a.paused = action == target.Pause
		}
	})
}

func (w *fakeCluster) Heal(context.Context) error {
	if err := w.act("heal"); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, a := range w.nodes {
		a.down, a.paused = false, false
	}
	return nil
}

// The clients.

func (w *fakeCluster) Run(ctx context.Context) error {
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.ran = true
	}()
	for wait.For(ctx, 5*time.Millisecond) {
		w.mu.Lock()
		full := w.full
		w.mu.Unlock()
		if full {
			return traffic.ErrFull
		}
		pending := w.recorder.Begin(0, 0, dems.Command{Op: dems.BookEvent, Key: "k"})
		serving := w.serving()
		for !serving && wait.For(ctx, time.Millisecond) { // clients wait for a leader
			serving = w.serving()
		}
		if serving {
			pending.Settle(history.Answered, dems.Result{Outcome: dems.Booked}, nil)
		} else {
			pending.Settle(history.Unknown, dems.Result{}, ctx.Err())
		}
	}
	return nil
}

// serving reports whether clients are answered.
func (w *fakeCluster) serving() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	leader := w.node(w.leader)
	return leader.answers() && !leader.removed && !w.frozen
}

func (w *fakeCluster) Settle(context.Context) error {
	if !w.ran {
		w.t.Error("settling while the clients still work")
	}
	return w.settleErr
}

func (w *fakeCluster) Clear(context.Context) error { return w.act("clear") }

func (w *fakeCluster) Findings() []report.Invariant { return w.findings }

func (w *fakeCluster) Notes() []string { return nil }

// scenarioActions returns the actions without those of every drill.
func (w *fakeCluster) scenarioActions() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.actions), func(what string) bool {
		return slices.Contains([]string{"prepare", "clear"}, what) || strings.HasPrefix(what, "slow ")
	})
}

// stop cancels the calls of after.
func (w *fakeCluster) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, timer := range w.timers {
		timer.Stop()
	}
}
