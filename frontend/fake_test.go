package frontend

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// fakeCluster is a cluster of fake nodes. All of them apply the same log, each to its own state
// machine. Calls take no time. A call that has to wait continues when the cluster changes.
type fakeCluster struct {
	t     testing.TB
	delay func() time.Duration // of each request and each response; nil: none; set it before a front end starts

	mu            sync.Mutex
	log           [][]byte // committed entries; log[i] has the index i+1
	pending       [][]byte // entries that the leader could not commit
	keepPending   bool     // the next leader commits them; otherwise they are lost
	nodes         []*fakeNode
	leader        *fakeNode // nil: nobody leads
	term          uint64
	configuration uint64
	sites         []cluster.Site
	level         cluster.Level // 0 until the first raise
	members       []cluster.Member
	changed       chan struct{}                                  // closed and replaced at every change
	dialled       map[string]int                                 // connections opened, by address
	closed        map[string]int                                 // connections closed, by address
	aliases       map[string]string                              // other addresses of nodes
	suspected     func(n *fakeNode, suspicion cluster.Suspicion) // called with mu held
}

// reach is how a node can be reached by the front end and by its peers.
type reach int

const (
	up           reach = iota
	dead               // calls fail
	hanging            // calls get no answer
	disconnected       // calls of the front end fail with an unknown outcome; peers reach the node
	silent             // calls of the front end get no answer; peers reach the node
	tooOld             // it has no protocol in common with the front end
)

// fakeNode is one node. It is correct unless a test sets its lies.
type fakeNode struct {
	cluster *fakeCluster
	id      cluster.NodeID
	address string
	lies    lies

	// Guarded by fakeCluster.mu.
	reach       reach
	lagging     bool // applies nothing
	incarnation uint64
	unready     bool
	version     string
	machine     *fsm.Machine
	reported    map[[2]uint64]cluster.BatchReply // claimed results by session and number
	votes       []cluster.Vote
	records     map[dems.City][][]byte
	states      []cluster.Digest // after each entry
	queries     int              // calls of Query
	backups     int              // calls of Backup
	reports     []cluster.Report // as received from front ends, like hints and suspects
	hints       []cluster.Hint
	suspects    []cluster.Suspicion
	statuses    atomic.Int64 // calls of Status
}

// lies are the ways in which a node is wrong. Functions are called without locks held.
type lies struct {
	results func(command int, result *dems.Result) // alters all results
	vote    func(vote *cluster.Vote)
	bytes   func(reply *cluster.BatchReply) // alters the replies of Propose and Results
	answer  func(query *cluster.Query, answer *cluster.Answer)
	query   func(reply *cluster.QueryReply)
	refuse  func(batch *cluster.QueryBatch) error // refuses to answer
	status  func(status *cluster.NodeStatus)
	page    func(page *cluster.CityLogPage)
	stateAt func(index uint64, digest *cluster.Digest)
	part    func(number int, part *cluster.BackupPart) error // alters a part of a backup, or ends it
	propose func(ctx context.Context, entry []byte, next proposal) (batchReply, error)
	forward proposal // relays entries in another way

	inventsBackups bool // of indexes that do not exist
	noResults      bool // returns no results
	noVotes        bool // sends no votes
	transfer       bool // claims to hand over leadership, and does not
}

type batchReply = cluster.BatchReply

// proposal has the signature of Propose. lies.propose gets the correct behaviour as next.
type proposal = func(ctx context.Context, entry []byte) (batchReply, error)

// newFakeCluster returns a cluster at the floor of the voters n1, n2 and so on. n1 leads in term 1.
func newFakeCluster(t testing.TB, nodes int) *fakeCluster {
	c := newFakeClusterAtLevel1(t, nodes)
	c.raise(cluster.Floor)
	return c
}

// newFakeClusterAtLevel1 is like newFakeCluster, but the nodes have only registered.
func newFakeClusterAtLevel1(t testing.TB, nodes int) *fakeCluster {
	c := &fakeCluster{t: t, term: 1, configuration: 1, changed: make(chan struct{}), dialled: map[string]int{},
		closed: map[string]int{}}
	for range nodes {
		c.addNode()
	}
	for _, n := range c.nodes {
		c.members = append(c.members, cluster.Member{ID: n.id, Incarnation: 1, Address: n.address,
			Suffrage: cluster.Voter})
		c.append(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterNodeEntry,
			Registration: cluster.Registration{
				ID: string(n.id), Address: n.address, Time: time.UnixMilli(0), Cities: dems.DefaultCities().String(),
			}}))
	}
	c.leader = c.nodes[0]
	return c
}

// raise raises the feature level, and returns the index of that entry. Callers hold mu, unless the cluster is new.
func (c *fakeCluster) raise(to cluster.Level) uint64 {
	c.level, c.configuration = to, uint64(len(c.log)+1)
	topology := c.topology()
	return c.append(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: cluster.Change{
		Kind: cluster.Raise, Level: to, Cluster: topology.Cluster, Sites: topology.Sites, Secret: [16]byte{1}, Time: time.UnixMilli(1),
	}}))
}

// reconfigure commits an entry that stands for a change of the members. Callers hold mu.
func (c *fakeCluster) reconfigure() {
	c.configuration = uint64(len(c.log) + 1)
	at := time.UnixMilli(1)
	c.append(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.TimeEntry, Time: cluster.Time{AtLeast: at, AtMost: at}}))
}

// topology returns the topology that the nodes report. It has a site for each node that has ever been a member. Callers
// hold mu.
func (c *fakeCluster) topology() cluster.Topology {
	if c.level == 0 {
		return cluster.Topology{}
	}
	for _, member := range c.members {
		if !slices.ContainsFunc(c.sites, func(site cluster.Site) bool { return site.Node == member.ID }) {
			c.sites = append(c.sites, cluster.Site{Node: member.ID, Phase: cluster.Joined, Address: member.Address})
		}
	}
	return cluster.Topology{
		Level: c.level, Cluster: cluster.ID{1}, Index: c.configuration, Sites: slices.Clone(c.sites),
		Cities: dems.DefaultCities().String(),
	}
}

// delayBy delays every request and every response by a random time below most, in whole microseconds.
func (c *fakeCluster) delayBy(random *rand.Rand, most time.Duration) {
	var drawing sync.Mutex
	c.delay = func() time.Duration {
		drawing.Lock()
		defer drawing.Unlock()
		return time.Duration(random.IntN(int(most/time.Microsecond))) * time.Microsecond
	}
}

// addNode adds a node that is not a member yet. Callers hold mu, unless the cluster is new.
func (c *fakeCluster) addNode() *fakeNode {
	number := len(c.nodes) + 1
	n := &fakeNode{
		cluster: c, incarnation: 1, id: cluster.NodeID(fmt.Sprintf("n%d", number)),
		address: fmt.Sprintf("host%d:7000", number),
		machine: fsm.New(dems.DefaultCities()), reported: map[[2]uint64]batchReply{}, records: map[dems.City][][]byte{},
	}
	c.nodes = append(c.nodes, n)
	n.catchUp()
	return n
}

func (c *fakeCluster) addresses() []string {
	var addresses []string
	for _, n := range c.nodes {
		addresses = append(addresses, n.address)
	}
	return addresses
}

// dial returns the replica at an address, even if no node is there.
func (c *fakeCluster) dial(address string) NodeClient {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dialled[address]++
	return &fakeReplica{cluster: c, address: address}
}

// change makes a change and wakes every call that waits for one.
func (c *fakeCluster) change(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	c.notify()
}

// notify lets the nodes apply new entries, and wakes the waiting calls. Callers hold mu.
func (c *fakeCluster) notify() {
	for _, n := range c.nodes {
		n.catchUp()
	}
	close(c.changed)
	c.changed = make(chan struct{})
}

func (c *fakeCluster) setReach(n *fakeNode, r reach)        { c.change(func() { n.reach = r }) }
func (c *fakeCluster) setLagging(n *fakeNode, lagging bool) { c.change(func() { n.lagging = lagging }) }
func (c *fakeCluster) setLies(n *fakeNode, l lies)          { c.change(func() { n.lies = l }) }
func (c *fakeCluster) logLength() int                       { c.mu.Lock(); defer c.mu.Unlock(); return len(c.log) }

// failLeader makes the leader n unreachable, and leaves the cluster without a leader until elect is called.
func (c *fakeCluster) failLeader(n *fakeNode, failure reach) {
	c.change(func() { n.reach = failure; c.leader = nil })
}

// suspendLeadership leaves the cluster without a leader until elect is called. All nodes stay reachable.
func (c *fakeCluster) suspendLeadership() (old *fakeNode) {
	c.change(func() { old, c.leader = c.leader, nil })
	return old
}

// elect makes a node the leader. Entries that the last leader could not commit are committed or
// lost.
func (c *fakeCluster) elect(n *fakeNode) {
	c.change(func() {
		c.term++
		c.leader = n
		pending := c.pending
		c.pending = nil
		if c.keepPending {
			for _, entry := range pending {
				c.append(entry)
			}
		}
	})
}

// quorum reports whether a majority of the members can commit entries. Callers hold mu.
func (c *fakeCluster) quorum() bool {
	alive, voters := 0, 0
	for _, member := range c.members {
		if member.Suffrage != cluster.Voter {
			continue
		}
		voters++
		for _, n := range c.nodes {
			if n.id == member.ID && n.reach != dead && n.reach != hanging {
				alive++
			}
		}
	}
	return alive > voters/2
}

// append commits an entry and returns its index. Callers hold mu.
func (c *fakeCluster) append(entry []byte) uint64 {
	c.log = append(c.log, bytes.Clone(entry))
	c.notify()
	return uint64(len(c.log))
}

// catchUp applies what is committed, unless the node is lagging or gone. Callers hold mu.
func (n *fakeNode) catchUp() {
	for !n.lagging && n.reach != dead && n.reach != hanging && n.machine.Index() < uint64(len(n.cluster.log)) {
		index := n.machine.Index() + 1
		applied, err := n.machine.Apply(index, n.cluster.log[index-1])
		if err != nil {
			n.cluster.t.Errorf("%s: apply %d: %v", n.id, index, err)
			n.lagging = true
			return
		}
		n.states = append(n.states, applied.StateDigest)
		for _, record := range applied.Records {
			n.records[record.City] = append(n.records[record.City], record.Line)
		}
		if applied.Kind == cluster.BatchEntry {
			n.report(index, &applied)
		} else if !n.lies.noVotes {
			n.votes = append(n.votes, cluster.Vote{Node: n.id, Incarnation: n.incarnation, Index: index,
				State: applied.StateDigest})
		}
	}
}

// report records the node's results for a batch, as altered by its lies. Callers hold mu.
func (n *fakeNode) report(index uint64, applied *fsm.Applied) {
	reply := cluster.BatchReply{Results: applied.Results, Vote: cluster.Vote{
		Node: n.id, Incarnation: n.incarnation, Index: index, Session: applied.Session, Batch: applied.Batch,
		Results: applied.ResultDigest, State: applied.StateDigest,
	}}
	if n.lies.results != nil {
		results, entry, err := cluster.DecodeExecuted(applied.Results)
		if err != nil {
			n.cluster.t.Errorf("%s: own results: %v", n.id, err)
		}
		for i := range results {
			n.lies.results(i, &results[i])
		}
		reply.Results = cluster.AppendExecuted(nil, results, entry)
		reply.Vote.Results = cluster.DigestOf(reply.Results)
	}
	if n.lies.vote != nil {
		n.lies.vote(&reply.Vote)
	}
	n.reported[[2]uint64{applied.Session, applied.Batch}] = reply // of a batch that was applied twice, the last one
	if !n.lies.noVotes {
		n.votes = append(n.votes, reply.Vote)
	}
}

// fakeReplica is the connection to a fake node.
type fakeReplica struct {
	unusedCalls
	cluster *fakeCluster
	address string
}

// unusedCalls is a client that has no connection to care for, and rejects the calls that the fake nodes do not serve.
type unusedCalls struct{ NodeClient }

var errNotServed = &cluster.ReplicaError{Kind: cluster.BadRequest, Err: errors.ErrUnsupported}

func (unusedCalls) Expect(cluster.ID)                {}
func (unusedCalls) Redial()                          {}
func (unusedCalls) Close() error                     { return nil }
func (unusedCalls) RoundTrip() (time.Duration, bool) { return 0, false }

func (unusedCalls) Health(context.Context) (cluster.Health, error) { return cluster.Health{}, nil }
func (unusedCalls) TimeWrite(context.Context, []byte) error        { return errNotServed }
func (unusedCalls) Depose(context.Context, cluster.Demand) error   { return errNotServed }

func (unusedCalls) AwaitResults(context.Context, uint64, uint64) (cluster.BatchReply, error) {
	return cluster.BatchReply{}, errNotServed
}

func (unusedCalls) Consult(context.Context, cluster.Complaint) (cluster.LeaderReport, error) {
	return cluster.LeaderReport{}, errNotServed
}

func (unusedCalls) Post(context.Context, cluster.Bulletin) ([]cluster.Bulletin, error) {
	return nil, errNotServed
}

var errConnectionLost = &cluster.ReplicaError{Kind: cluster.UnknownOutcome}

// wait waits for a change of the cluster. Callers hold mu before and after.
func (c *fakeCluster) wait(ctx context.Context) error {
	changed := c.changed
	c.mu.Unlock()
	defer c.mu.Lock()
	select {
	case <-changed:
		return nil
	case <-ctx.Done():
		return &cluster.ReplicaError{Kind: cluster.UnknownOutcome, Err: ctx.Err()}
	}
}

// call makes one call to a node. It repeats do, with mu held, at every change of the cluster until
// do is done or the node is gone.
func (r *fakeReplica) call(ctx context.Context, do func(n *fakeNode) (done bool, err error)) error {
	c := r.cluster
	if err := c.travel(ctx); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for sent := false; ; sent = true {
		n := c.at(r.address)
		switch {
		case ctx.Err() != nil:
			return &cluster.ReplicaError{Kind: cluster.UnknownOutcome, Err: ctx.Err()}
		case (n == nil || n.reach == dead) && !sent: // the request never left, so it certainly had no effect
			return &cluster.ReplicaError{Kind: cluster.NotApplied}
		case n != nil && n.reach == tooOld:
			return cluster.NewReplicaError(cluster.NotApplied, cluster.ErrTooOld)
		case n == nil || n.reach == dead || n.reach == disconnected:
			return errConnectionLost
		case n.reach == up:
			if done, err := do(n); done {
				c.mu.Unlock()
				lost := c.travel(ctx)
				c.mu.Lock()
				if err == nil && n.reach != up {
					lost = errConnectionLost
				}
				if lost != nil {
					return lost
				}
				return err
			}
		}
		if err := c.wait(ctx); err != nil {
			return err
		}
	}
}

// travel waits as long as a message takes.
func (c *fakeCluster) travel(ctx context.Context) error {
	if c.delay == nil {
		return nil
	}
	timer := time.NewTimer(c.delay())
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return &cluster.ReplicaError{Kind: cluster.UnknownOutcome, Err: ctx.Err()}
	}
}

// at returns the node at an address. Callers hold mu.
func (c *fakeCluster) at(address string) *fakeNode {
	if other, ok := c.aliases[address]; ok {
		address = other
	}
	for _, n := range c.nodes {
		if n.address == address {
			return n
		}
	}
	return nil
}

func (r *fakeReplica) Close() error {
	r.cluster.mu.Lock()
	defer r.cluster.mu.Unlock()
	r.cluster.closed[r.address]++
	return nil
}

func (r *fakeReplica) ReadIndex(ctx context.Context) (index uint64, err error) {
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		if n.cluster.leader != n {
			return true, &cluster.ReplicaError{Kind: cluster.NotLeader}
		}
		index = n.machine.Index()
		return true, nil
	})
	return index, err
}

// Change implements only the raise.
func (r *fakeReplica) Change(ctx context.Context, change cluster.Change) (changed cluster.Changed, err error) {
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		changed.Index = n.cluster.raise(change.Level)
		return true, nil
	})
	return changed, err
}

func (r *fakeReplica) HistorySince(ctx context.Context, request cluster.HistoryRequest) (reply cluster.HistoryReply, err error) {
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		history := n.machine.History()
		reply = history.Since(request.Known)
		reply.Witness, reply.Applied = cluster.Witness{Node: n.id, Incarnation: n.incarnation}, n.machine.Index()
		return reply.Applied >= request.MinIndex, nil
	})
	return reply, err
}

// Propose implements cluster.Replica. A node that does not lead relays the entry to the leader,
// which it may reach although the front end does not.
func (r *fakeReplica) Propose(ctx context.Context, entry []byte) (batchReply, error) {
	r.cluster.mu.Lock()
	next := r.propose
	if n := r.cluster.at(r.address); n != nil && n.reach == up {
		switch lies := n.lies; {
		case lies.propose != nil:
			next = func(ctx context.Context, entry []byte) (batchReply, error) {
				return lies.propose(ctx, entry, r.propose)
			}
		case r.cluster.leader != nil && r.cluster.leader != n && lies.forward != nil:
			next = lies.forward
		case r.cluster.leader != nil && r.cluster.leader != n:
			next = r.forward
		}
	}
	r.cluster.mu.Unlock()
	return next(ctx, entry)
}

// forward is Propose on a follower: the leader commits the entry, and the follower returns its own results.
func (r *fakeReplica) forward(ctx context.Context, entry []byte) (reply cluster.BatchReply, err error) {
	o, err := newAcceptedEntry(entry)
	if err != nil {
		return reply, err
	}
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		if leader := n.cluster.leader; o.leader == nil {
			switch {
			case leader == nil:
				return true, &cluster.ReplicaError{Kind: cluster.NotLeader}
			case leader.reach == dead:
				return true, &cluster.ReplicaError{Kind: cluster.NotApplied}
			case leader.reach == hanging || leader.lies.propose != nil: // such a leader takes no relayed entries
				return false, nil
			}
			o.leader = leader
		}
		return n.answer(o, &reply)
	})
	return reply, err
}

// acceptedEntry is an entry that a leader has accepted. It has an index once it is committed.
type acceptedEntry struct {
	entry       []byte
	batch       [2]uint64 // session and number
	leader      *fakeNode
	term, index uint64
}

func newAcceptedEntry(entry []byte) (*acceptedEntry, error) {
	decoded, err := cluster.DecodeEntry(entry)
	if err != nil {
		return nil, &cluster.ReplicaError{Kind: cluster.BadRequest, Err: err}
	}
	return &acceptedEntry{entry: entry, batch: [2]uint64{decoded.Batch.Session, decoded.Batch.Number}}, nil
}

// answer returns the node's results once it has applied the entry. Callers hold mu.
func (n *fakeNode) answer(o *acceptedEntry, reply *cluster.BatchReply) (done bool, err error) {
	if err := n.cluster.commit(o); err != nil {
		return true, err
	}
	if o.index == 0 || n.machine.Index() < o.index {
		return false, nil
	}
	*reply = n.reported[o.batch]
	return true, nil
}

// commit commits an entry. One that the leader cannot commit waits for other voters, or for the next
// leader. Callers hold mu.
func (c *fakeCluster) commit(o *acceptedEntry) error {
	switch {
	case o.index > 0: // already committed
	case o.term == 0: // the first attempt
		if o.term = c.term; c.quorum() {
			o.index = c.append(o.entry)
		} else {
			c.pending = append(c.pending, bytes.Clone(o.entry))
		}
	case c.term != o.term: // the leader was replaced meanwhile
		return errConnectionLost
	case c.quorum() && c.leader == o.leader: // enough voters are back
		for _, entry := range c.pending {
			o.index = c.append(entry)
		}
		c.pending = nil
	}
	return nil
}

// propose is Propose without relaying: only the leader accepts the entry.
func (r *fakeReplica) propose(ctx context.Context, entry []byte) (reply cluster.BatchReply, err error) {
	o, err := newAcceptedEntry(entry)
	if err != nil {
		return reply, err
	}
	var alter func(*cluster.BatchReply)
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		if c := n.cluster; o.leader == nil {
			if c.leader != n {
				refusal := &cluster.ReplicaError{Kind: cluster.NotLeader}
				if c.leader != nil {
					refusal.Leader = c.leader.id
				}
				return true, refusal
			}
			o.leader = n
		}
		done, err := n.answer(o, &reply)
		if done && err == nil {
			alter = n.lies.bytes
		}
		return done, err
	})
	if alter != nil {
		alter(&reply)
	}
	return reply, err
}

func (r *fakeReplica) Results(ctx context.Context, session, batch uint64) (reply cluster.BatchReply, err error) {
	var alter func(*cluster.BatchReply)
	err = r.call(ctx, func(n *fakeNode) (done bool, err error) {
		if n.lies.noResults {
			return true, errConnectionLost
		}
		if reply, done = n.reported[[2]uint64{session, batch}]; !done {
			return true, &cluster.ReplicaError{Kind: cluster.NotReady}
		}
		alter = n.lies.bytes
		return true, nil
	})
	if alter != nil {
		alter(&reply)
	}
	return reply, err
}

func (r *fakeReplica) Votes(ctx context.Context, session uint64, receive func([]cluster.Vote) error) error {
	const recentVotes = 16 // how many earlier votes a new subscriber gets
	sent, first := 0, true
	for {
		var votes []cluster.Vote
		err := r.call(ctx, func(n *fakeNode) (bool, error) {
			if first { // first the recent votes of the session
				first, sent = false, len(n.votes)
				for _, vote := range n.votes {
					if vote.Session == session {
						votes = append(votes, vote)
					}
				}
				votes = votes[max(0, len(votes)-recentVotes):]
			} else {
				votes = append(votes, n.votes[sent:]...)
				sent = len(n.votes)
			}
			return len(votes) > 0, nil
		})
		if err != nil {
			return err
		}
		if err := receive(votes); err != nil {
			return err
		}
	}
}

func (r *fakeReplica) Query(ctx context.Context, batch cluster.QueryBatch) (reply cluster.QueryReply, err error) {
	var lie lies
	counted := false
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		if !counted {
			counted = true
			n.queries++
		}
		if n.unready {
			return true, &cluster.ReplicaError{Kind: cluster.NotReady}
		}
		if n.lies.refuse != nil {
			if err := n.lies.refuse(&batch); err != nil {
				return true, err
			}
		}
		if n.machine.Index() < batch.MinIndex {
			return false, nil
		}
		reply = cluster.QueryReply{Node: n.id, Incarnation: n.incarnation, Applied: n.machine.Index(), Topology: n.cluster.topology().Index}
		for i := range batch.Queries {
			reply.Answers = append(reply.Answers, n.machine.Query(&batch.Queries[i]))
		}
		lie = n.lies
		return true, nil
	})
	for i := range reply.Answers {
		if lie.answer != nil {
			lie.answer(&batch.Queries[i], &reply.Answers[i])
		}
	}
	if lie.query != nil {
		lie.query(&reply)
	}
	return reply, err
}

func (r *fakeReplica) Status(ctx context.Context) (status cluster.NodeStatus, err error) {
	var alter func(*cluster.NodeStatus)
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		c := n.cluster
		n.statuses.Add(1)
		status = cluster.NodeStatus{
			ID: n.id, Incarnation: n.incarnation, Address: n.address, Ready: !n.unready, Term: c.term,
			Applied: n.machine.Index(), Time: time.Now(), MaxLevel: cluster.MaxLevel,
			Digest: n.machine.Digest(), Configuration: c.configuration, Revocations: n.machine.NewestRevocation(),
			Members: append([]cluster.Member(nil), c.members...), Topology: c.topology(), Version: n.version,
		}
		if c.leader != nil {
			status.Leader = c.leader.id
		}
		alter = n.lies.status
		return true, nil
	})
	if alter != nil {
		alter(&status)
	}
	return status, err
}

func (r *fakeReplica) CityLog(ctx context.Context, city dems.City, first uint64,
	maxBytes int) (page cluster.CityLogPage, err error) {
	var alter func(*cluster.CityLogPage)
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		records := n.records[city]
		page = cluster.CityLogPage{First: first, Total: uint64(len(records))}
		for at := first; at < page.Total && len(page.Records)+len(records[at]) <= maxBytes; at++ {
			page.Records = append(page.Records, records[at]...)
		}
		alter = n.lies.page
		return true, nil
	})
	if alter != nil {
		alter(&page)
	}
	return page, err
}

func (r *fakeReplica) Transfer(ctx context.Context, to cluster.NodeID) error {
	return r.call(ctx, func(n *fakeNode) (bool, error) {
		c := n.cluster
		if c.leader != n {
			return true, &cluster.ReplicaError{Kind: cluster.NotLeader}
		}
		if n.lies.transfer {
			return true, nil
		}
		for _, other := range c.nodes {
			if other != n && (to == "" || other.id == to) {
				c.term++
				c.leader = other
				c.notify()
				return true, nil
			}
		}
		return true, &cluster.ReplicaError{Kind: cluster.BadRequest}
	})
}

func (r *fakeReplica) Report(ctx context.Context, report cluster.Report) error {
	return r.call(ctx, func(n *fakeNode) (bool, error) {
		n.reports = append(n.reports, report)
		return true, nil
	})
}

func (r *fakeReplica) Hint(ctx context.Context, hint cluster.Hint) error {
	return r.call(ctx, func(n *fakeNode) (bool, error) {
		n.hints = append(n.hints, hint)
		return true, nil
	})
}

func (r *fakeReplica) Sample(context.Context, cluster.SampleRequest) (cluster.Sample, error) {
	panic("a front end has asked for a sample")
}

func (r *fakeReplica) Program(ctx context.Context) (program cluster.Program, err error) {
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		program = cluster.Program{Version: n.version, Go: "go"}
		return true, nil
	})
	return program, err
}

// Suspect records the suspicion. The test decides what follows from it.
func (r *fakeReplica) Suspect(ctx context.Context, suspicion cluster.Suspicion) (opinion cluster.Opinion, err error) {
	err = r.call(ctx, func(n *fakeNode) (bool, error) {
		n.suspects = append(n.suspects, suspicion)
		opinion = cluster.Opinion{Term: n.cluster.term, LastIndex: n.machine.Index()}
		if n.cluster.suspected != nil {
			n.cluster.suspected(n, suspicion)
		}
		return true, nil
	})
	return opinion, err
}

func (r *fakeReplica) Replace(ctx context.Context, id cluster.NodeID) error { return nil }

func (r *fakeReplica) Inject(ctx context.Context, fault cluster.Fault) error { return nil }
