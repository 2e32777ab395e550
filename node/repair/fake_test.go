package repair

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/quorum"
)

// These are the positions of nodes in the roster's lists.
const indexOfN1, indexOfN2 = 0, 1

// appliedIndex is the log index that n1 has applied.
const appliedIndex = 10

// fake is a cluster of three as the manager of n1 sees it, with replicated state and answers.
type fake struct {
	manager *Manager
	changed chan struct{} // closed and replaced when votes come

	mu          sync.Mutex
	leader      cluster.NodeID
	roster      quorum.Roster
	statuses    map[cluster.NodeID]cluster.NodeStatus // no status: the node does not answer
	states      map[cluster.NodeID]cluster.Digest
	testimonies map[cluster.NodeID]cluster.Testimony // what each node says about refusals; one with a pending entry is stuck
	testifying  func(cluster.NodeID)                 // is called before each testimony; may be nil
	compacting  func()                               // is called when the log is compacted; may be nil
	votes       []cluster.Vote
	health      cluster.Incident              // the last incident
	failures    []error                       // the results of the next proposals, in order; nil means success
	entries     []cluster.Entry               // proposed successfully
	steps       []string                      // the failpoints that were reached
	change      func(step *quorum.Step) error // is called for each change of the configuration
	stopped     error                         // why the manager has stopped n1
}

// advanceTime lets virtual time pass, and then waits until all goroutines are blocked.
func advanceTime(duration time.Duration) {
	time.Sleep(duration)
	synctest.Wait()
}

func digest(text string) cluster.Digest { return cluster.DigestOf([]byte(text)) }

// run runs a test in a synctest bubble, with a manager whose node is ready and follows n3. All nodes are correct
// voters.
func run(t *testing.T, test func(t *testing.T, f *fake)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fake{
			changed: make(chan struct{}), leader: "n3", statuses: make(map[cluster.NodeID]cluster.NodeStatus),
			states: make(map[cluster.NodeID]cluster.Digest), roster: quorum.Roster{Configuration: 1, Index: appliedIndex},
		}
		for _, id := range []cluster.NodeID{"n1", "n2", "n3"} {
			f.roster.Members = append(f.roster.Members, cluster.Member{ID: id, Incarnation: 1, Suffrage: cluster.Voter})
			f.roster.MemberStatuses = append(f.roster.MemberStatuses, cluster.MemberStatus{Node: id, Incarnation: 1})
			f.states[id] = digest("right")
		}
		f.respondAs("n2", 1)
		f.respondAs("n3", 1)
		work, stop := context.WithCancel(t.Context())
		f.manager = New(Config{
			ID: "n1", Incarnation: 1, Node: own{f.node("n1")}, Logger: slog.New(slog.DiscardHandler), Work: work, Now: time.Now,
			Peers:     map[cluster.NodeID]Peer{"n2": f.node("n2"), "n3": f.node("n3")},
			Failpoint: func(step string) { f.do(func() { f.steps = append(f.steps, step) }) },
		})
		var group sync.WaitGroup
		f.manager.Start(&group)
		defer group.Wait()
		defer stop()
		test(t, f)
	})
}

// do calls change under the fake's lock.
func (f *fake) do(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// respondAs makes the node id respond as the given incarnation, with a status that matches the cluster's state.
func (f *fake) respondAs(id cluster.NodeID, incarnation uint64) {
	f.statuses[id] = cluster.NodeStatus{
		ID: id, Incarnation: incarnation, Ready: true, Configuration: 1, Members: f.roster.Members, MemberStatuses: f.roster.MemberStatuses,
	}
}

// vote has nodes vote for a state at an index.
func (f *fake) vote(index uint64, state string, ids ...cluster.NodeID) {
	f.do(func() {
		for _, id := range ids {
			f.votes = append(f.votes, cluster.Vote{Node: id, Incarnation: 1, Index: index, State: digest(state)})
		}
		close(f.changed)
		f.changed = make(chan struct{})
	})
}

// proposed returns the entries of a kind that are in the log.
func (f *fake) proposed(kind cluster.EntryKind) (entries []cluster.Entry) {
	f.do(func() {
		entries = slices.DeleteFunc(slices.Clone(f.entries), func(e cluster.Entry) bool { return e.Kind != kind })
	})
	return entries
}

// replica is one node of the fake. It implements Peer.
type replica struct {
	*fake
	id cluster.NodeID
}

func (f *fake) node(id cluster.NodeID) replica { return replica{f, id} }

var errSilent = errors.New("no answer")

func (r replica) Status(context.Context) (cluster.NodeStatus, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	status, answers := r.statuses[r.id]
	if !answers {
		return status, errSilent
	}
	status.Time = time.Now()
	return status, nil
}

func (r replica) StateAt(context.Context, uint64) (cluster.Digest, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.states[r.id], nil
}

func (r replica) LastAudit(context.Context) (cluster.Audit, error) { return cluster.Audit{}, nil }

func (r replica) Testify(context.Context) (testimony cluster.Testimony, _ error) {
	r.do(func() {
		if r.testifying != nil {
			r.testifying(r.id)
		}
		testimony = r.testimonies[r.id]
		testimony.Applied = r.roster.Index
	})
	testimony.Node = cluster.Incarnation{Node: r.id, Number: 1}
	return testimony, nil
}

func (r replica) Health(ctx context.Context) (health cluster.Health, _ error) {
	if testimony, _ := r.Testify(ctx); testimony.Pending != 0 {
		health.Problems = []cluster.Problem{cluster.Problemf(cluster.Stuck, "It waits.")}
	}
	return health, nil
}

func (r replica) Votes(ctx context.Context, _ uint64, send func([]cluster.Vote) error) error {
	for sent := 0; ; {
		var votes []cluster.Vote
		var changed chan struct{}
		r.do(func() {
			votes, changed = slices.Clone(r.votes[sent:]), r.changed
			sent = len(r.votes)
		})
		if err := send(votes); err != nil { // those of other nodes, too, which the manager has to ignore
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (r replica) Propose(_ context.Context, entry []byte) (cluster.BatchReply, error) {
	decoded, err := cluster.DecodeEntry(entry)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil && len(r.failures) > 0 {
		err, r.failures = r.failures[0], r.failures[1:]
	}
	if err == nil {
		r.entries = append(r.entries, decoded)
		switch decoded.Kind {
		case cluster.IncidentEntry:
			r.health = decoded.Incident
		case cluster.ReplacementEntry: // tests replace only n2; quarantine keeps the manager from taking further steps
			r.roster.MemberStatuses[indexOfN2].Condition = cluster.Quarantined
		}
	}
	return cluster.BatchReply{}, err
}

// own is n1. It implements Node.
type own struct{ replica }

func (o own) Roster() (r quorum.Roster) {
	o.do(func() {
		r = o.roster
		r.Members, r.MemberStatuses = slices.Clone(r.Members), slices.Clone(r.MemberStatuses)
	})
	return r
}
func (o own) LastHealth(of cluster.Incarnation) (last cluster.Incident) {
	o.do(func() {
		if o.health.Node == of.Node {
			last = o.health
		}
	})
	return last
}
func (o own) Applied() uint64                                         { return appliedIndex }
func (o own) IsReady() bool                                           { return true }
func (o own) IsVoter() bool                                           { return true }
func (o own) Leader() (id cluster.NodeID)                             { o.do(func() { id = o.leader }); return id }
func (o own) IsLeader() bool                                          { return o.Leader() == "n1" }
func (o own) Term() uint64                                            { return 1 }
func (o own) HandOver(context.Context, cluster.NodeID) error          { return errSilent }
func (o own) ForceElection(context.Context, cluster.Suspicion)        {}
func (o own) CheckBackup(map[cluster.NodeID]cluster.NodeStatus) error { return nil }
func (o own) Stop(reason error)                                       { o.do(func() { o.stopped = reason }) }
func (o own) Change(_ context.Context, step *quorum.Step, configuration uint64) (err error) {
	o.do(func() {
		if err = errors.New("the configuration has changed"); configuration == o.roster.Configuration {
			err = o.change(step)
		}
	})
	return err
}

func (f *fake) Compact() error {
	f.do(func() {
		if f.compacting != nil {
			f.compacting()
		}
	})
	return nil
}
