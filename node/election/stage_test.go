package election

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"

	"github.com/hashicorp/raft"
)

// stage is a cluster of real members in a synctest bubble, on which a test plays a scenario. No timer elects or deposes
// a leader. Votes and heartbeats always arrive. Entries, commits and snapshots arrive only at the members passed to
// replicateTo. Members are named by their incarnations, such as n1.1.
type stage struct {
	t      *testing.T
	leader *actor                 // elected last
	manual *raft.NetworkTransport // sends the requests of send and deliver

	mu        sync.Mutex
	actors    map[string]*actor
	listening []string          // set by replicateTo
	leaders   map[uint64]string // by their terms
}

// actor is a member with its disk. It is the member's state machine and Guard.
type actor struct {
	*Member
	stage     *stage
	name      string
	log       *disk
	snapshots raft.SnapshotStore
	layer     *pipes
	stop      func()
	restoring chan struct{} // unless it is nil, Restore waits until it is closed

	mu    sync.Mutex
	terms map[uint64]uint64 // of the entries that were applied, by their indexes
}

// newStage starts a cluster with the given number of voters, whose leader n1.1 has committed its first entry.
func newStage(t *testing.T, voters int) *stage {
	s := &stage{t: t, actors: make(map[string]*actor), leaders: make(map[uint64]string)}
	s.manual = raft.NewNetworkTransport(stageLayer{newPipes("manual"), s}, 0, time.Minute, io.Discard)
	t.Cleanup(func() {
		s.must(s.manual.Close())
		for _, a := range s.actors {
			a.stop()
		}
		s.settle() // replication goroutines may be sleeping between two attempts
	})

	var nodes []cluster.NodeID
	for number := range voters {
		nodes = append(nodes, cluster.NodeID(fmt.Sprint("n", number+1)))
	}
	for _, id := range nodes {
		a := s.newActor(string(id) + ".1")
		s.must(Bootstrap(a.log, a.snapshots, FirstConfiguration(nodes)))
		a.start()
	}

	s.replicateToAll()
	s.elect("n1.1")
	return s
}

func (s *stage) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *stage) newActor(name string) *actor {
	return &actor{
		stage: s, name: name, log: &disk{InmemStore: raft.NewInmemStore()}, snapshots: raft.NewInmemSnapshotStore(),
		terms: make(map[uint64]uint64),
	}
}

func (s *stage) actor(name string) *actor {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.actors[name]
}

// settle waits until everything that can happen has happened, including retries.
func (s *stage) settle() {
	time.Sleep(time.Second)
	synctest.Wait()
}

// replicateTo makes names the only members that receive what leaders send, from now on.
func (s *stage) replicateTo(names ...string) {
	s.mu.Lock()
	s.listening = names
	s.mu.Unlock()
	s.settle()
}

func (s *stage) replicateToNobody() { s.replicateTo() }

func (s *stage) replicateToAll() { s.replicateTo(slices.Collect(maps.Keys(s.actors))...) }

// elect makes a member the leader of the next term.
func (s *stage) elect(name string) {
	s.t.Helper()
	s.leader = s.actor(name)
	s.leader.election.campaign(s.t.Context(), s.leader.Term())
	s.settle()
	if !s.leader.IsLeader() {
		s.t.Fatalf("%s is not elected", name)
	}
}

// append has the leader append an entry, and returns its index.
func (s *stage) append(entry *cluster.Entry) uint64 {
	s.t.Helper()
	data := cluster.AppendEntry(nil, entry)
	s.must(checkEntry(&raft.Log{Type: raft.LogCommand, Data: data}))

	s.leader.raft.Apply(data, 0)
	s.settle()
	return s.leader.LastIndex()
}

var anyBatch = cluster.Batch{Session: 1, Number: 1, Commands: []dems.Command{{Op: dems.BookEvent}}}

// appendBatch has the leader append a batch, and returns its index.
func (s *stage) appendBatch() uint64 {
	return s.append(&cluster.Entry{Kind: cluster.BatchEntry, Batch: anyBatch})
}

// join starts an empty member, to which leaders replicate, and has the leader commit its addition.
func (s *stage) join(name string, suffrage raft.ServerSuffrage) {
	s.t.Helper()
	if s.actor(name) == nil {
		s.newActor(name).start()
		s.replicateTo(append(slices.Clone(s.listening), name)...)
	}

	add := s.leader.raft.AddVoter
	if suffrage == raft.Nonvoter {
		add = s.leader.raft.AddNonvoter
	}
	s.must(add(raft.ServerID(name), raft.ServerAddress(s.actor(name).config.Node.Node), 0, 0).Error())
	s.settle()
}

// byHand marks the requests that a test sends itself, in a field that Raft does not read.
const byHand = "by hand"

// entryRange selects the leader's entries from first to last for a request. commit is the commit index that it reports.
type entryRange struct{ first, last, commit uint64 }

// request returns the request with the leader's entries in r.
func (s *stage) request(r entryRange) *raft.AppendEntriesRequest {
	s.t.Helper()
	var previous raft.Log
	s.must(s.leader.log.GetLog(r.first-1, &previous))

	request := &raft.AppendEntriesRequest{
		RPCHeader: s.leader.config.header(), Term: s.leader.Term(),
		Leader:       []byte(byHand), //lint:ignore SA1019 nothing else reads it
		PrevLogEntry: previous.Index, PrevLogTerm: previous.Term, LeaderCommitIndex: r.commit,
	}
	for index := r.first; index <= r.last; index++ {
		entry := new(raft.Log)
		s.must(s.leader.log.GetLog(index, entry))
		request.Entries = append(request.Entries, entry)
	}
	return request
}

// send gives a request to a member, also to one that replicateTo has left out, and reports whether it is
// accepted. The leader does not learn of it, as if the answer were lost.
func (s *stage) send(to string, request *raft.AppendEntriesRequest) bool {
	var response raft.AppendEntriesResponse
	err := s.manual.AppendEntries(raft.ServerID(to), raft.ServerAddress(to), request, &response)
	return err == nil && response.Success
}

// deliver sends the leader's entries in r, which the member must accept.
func (s *stage) deliver(to string, r entryRange) {
	s.t.Helper()
	if !s.send(to, s.request(r)) {
		s.t.Fatalf("%s refuses the entries %d to %d", to, r.first, r.last)
	}
	s.settle()
}

var errOverwritten = errors.New("an applied entry is overwritten")

// overwriteBy elects a member that lacks the last leader's newest entries, and has it commit others in their
// place. It returns errOverwritten if any member has applied one of them.
func (s *stage) overwriteBy(name string) error {
	s.t.Helper()
	end := s.leader.LastIndex()
	s.replicateToNobody()
	s.elect(name)
	s.replicateToAll()
	for s.leader.LastIndex() < end {
		s.appendBatch()
	}
	if committed := s.leader.raft.CommitIndex(); committed < end {
		s.t.Fatalf("%s has committed %d of %d entries", name, committed, end)
	}

	for _, a := range s.actors {
		for index, term := range a.applied() {
			var entry raft.Log
			if s.leader.log.GetLog(index, &entry) == nil && entry.Term != term {
				return fmt.Errorf("%w: %s has applied entry %d of term %d, and the cluster has committed one of term %d",
					errOverwritten, a.name, index, term, entry.Term)
			}
		}
	}
	return nil
}

func (a *actor) start() {
	node, ok := cluster.ParseIncarnation(a.name)
	if !ok {
		a.stage.t.Fatalf("%s is no incarnation", a.name)
	}

	settings := DefaultSettings()
	settings.HeartbeatTimeout, settings.LeaderLease, settings.SnapshotInterval = time.Hour, time.Hour, time.Hour
	settings.TrailingLogs, settings.TrailingBytes = 1, 0 // so a follower that lags behind a snapshot needs it
	work, stop := context.WithCancel(a.stage.t.Context())
	layer := newPipes(string(node.Node))

	member, err := Start(Config{
		Settings: settings, Node: node, MaxCalls: 1, Logger: slog.New(slog.DiscardHandler), Work: work, Guard: a,
		IsConvicted: func(cluster.NodeID) bool { return false }, Leads: a.noteTerm,
	}, a, a.log, a.snapshots, stageLayer{layer, a.stage})
	a.stage.must(err)

	a.stage.mu.Lock()
	defer a.stage.mu.Unlock()
	a.Member, a.layer, a.stage.actors[a.name] = member, layer, a
	a.stop = func() {
		stop()
		member.Stop()
	}
}

// noteTerm notes that the member leads, and fails the test if another one has led in the term.
func (a *actor) noteTerm(term uint64) {
	a.stage.mu.Lock()
	defer a.stage.mu.Unlock()

	if other := a.stage.leaders[term]; other != "" && other != a.name {
		a.stage.t.Errorf("%s and %s lead in term %d", other, a.name, term)
	}
	a.stage.leaders[term] = a.name
}

// restart restarts the member, which keeps only its disk.
func (a *actor) restart() {
	a.stop()
	a.stage.settle()

	a.mu.Lock()
	clear(a.terms)
	a.mu.Unlock()
	a.start()
}

func (a *actor) applied() map[uint64]uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.terms)
}

func (a *actor) hasApplied(index uint64) bool { return a.applied()[index] != 0 }

func (a *actor) Apply(entry *raft.Log) any {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.terms[entry.Index] = entry.Term
	return applied{entry.Index, entry.Term}
}

func (a *actor) Snapshot() (raft.FSMSnapshot, error) { return a, nil }

func (a *actor) Persist(sink raft.SnapshotSink) error { return sink.Close() }

func (a *actor) Release() {}

func (a *actor) Restore(io.ReadCloser) error {
	if a.restoring != nil {
		<-a.restoring
	}
	return nil
}

// Apart, CheckEntries and CheckSnapshot implement Guard, which sees requests before Raft does. The stage uses it to
// drop them.
func (a *actor) Apart() error { return nil }

func (a *actor) CheckEntries(request *raft.AppendEntriesRequest, _ uint64) error {
	//lint:ignore SA1019 see byHand
	if string(request.Leader) == byHand {
		return nil
	}
	return a.checkListening()
}

func (a *actor) CheckSnapshot(*raft.InstallSnapshotRequest, uint64) error { return a.checkListening() }

func (a *actor) CheckCandidate(uint64, uint64) error { return nil }

func (a *actor) checkListening() error {
	a.stage.mu.Lock()
	defer a.stage.mu.Unlock()

	if !slices.Contains(a.stage.listening, a.name) {
		return errors.New("the message is lost")
	}
	return nil
}

// stageLayer is the stream layer of a member on a stage. A stream ends when either side stops.
type stageLayer struct {
	*pipes
	stage *stage
}

func (w stageLayer) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	w.stage.mu.Lock()
	to := w.stage.actors[string(address)].layer
	w.stage.mu.Unlock()

	client, server := net.Pipe()
	select {
	case to.incoming <- server:
	case <-to.closed:
		return nil, net.ErrClosed
	}

	go func() {
		select {
		case <-w.closed:
		case <-to.closed:
		}
		_, _ = client.Close(), server.Close() // always nil
	}()
	return client, nil
}

// TestOneLeaderInATerm has two members campaign in one term. The third has one vote for them.
func TestOneLeaderInATerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3)
		s.replicateToNobody()
		first, second, term := s.actor("n2.1"), s.actor("n3.1"), s.leader.Term()

		// Neither learns of the other before it has voted for itself.
		hang := make(chan struct{})
		for _, a := range []*actor{first, second} {
			a.log.hangs.Store(&hang)
			a.election.campaign(t.Context(), term)
		}
		synctest.Wait()
		close(hang)
		s.settle()

		if first.IsLeader() == second.IsLeader() || first.Term() != term+1 || second.Term() != term+1 {
			t.Errorf("n2 is %v in term %d, n3 is %v in term %d", first.raft.State(), first.Term(), second.raft.State(),
				second.Term())
		}
	})
}
