package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/quorum"
	"dems/transport"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

const (
	// attackTimeout bounds an attack.
	attackTimeout = time.Second
	// hostileSession is the session that the hostile front end opens for itself.
	hostileSession = 666
	// hostileNode is on no server's list of peers.
	hostileNode = "n9"
)

// hostile attacks the cluster with two valid certificates: of a front end and of a node. It reaches
// every node, and knows everything that was applied.
type hostile struct {
	*simulation
	random     *rand.Rand
	hintRandom *rand.Rand
	frontEnd   *transport.Endpoint
	node       *transport.Endpoint
	raft       *raft.NetworkTransport
	batches    uint64 // in its own session
}

// attacks are requests that nodes have to refuse.
var attacks = map[string]func(*hostile, context.Context, *cluster.NodeStatus) error{
	"speaks for another front end": (*hostile).speakForOther,
	"takes another's name":         (*hostile).takeName,
	"sees others' batches":         (*hostile).spy,
	"is ahead of time":             (*hostile).beAhead,
	"replaces a node":              (*hostile).replaceNode,
	"hands leadership over":        (*hostile).handOver,
	"makes a node wrong":           (*hostile).makeWrong,
	"acts in others' names":        (*hostile).forge,
	"appends to a log":             (*hostile).appendEntry,
	"crowds incidents out":         (*hostile).flood,
}

func newHostile(s *simulation) *hostile {
	h := &hostile{
		simulation: s, random: rand.New(rand.NewPCG(s.options.Seed, hostileSession)), hintRandom: s.stream(hintStream),
		frontEnd: s.Endpoint(transport.RoleFrontEnd, "evil"), node: s.Endpoint(transport.RoleNode, hostileNode),
	}
	h.raft = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: h.node.RaftLayer(1, cluster.BackupID{}), Timeout: attackTimeout, Logger: hclog.NewNullLogger(),
		MsgpackUseNewTimeFormat: true,
	})
	return h
}

func (h *hostile) close() { _ = errors.Join(h.raft.Close(), h.frontEnd.Close(), h.node.Close()) } // always nil

// attack first makes a false accusation against a running node, and then attacks it. It does
// nothing if the node or its leader lies, because such a node refuses nothing.
func (h *hostile) attack(ctx context.Context, name string, id cluster.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, attackTimeout)
	defer cancel()
	victim, err := h.Node(id).Status(ctx)
	if err != nil || h.lying[id] || h.lying[victim.Leader] {
		return
	}
	h.findNodes()
	h.accuse(ctx, &victim)
	err = attacks[name](h, ctx, &victim)
	h.logger.Info("a hostile server "+name, "to", id, "error", err)
	if err == nil {
		h.history.fail("a hostile server %s, and %s allows it", name, id)
	}
}

// findNodes tells both endpoints where the nodes are now.
func (h *hostile) findNodes() {
	addresses := make(map[cluster.NodeID][]string)
	for _, id := range h.IDs() {
		addresses[id] = []string{h.Address(id)}
	}

	h.frontEnd.SetCluster(cluster.ID{}, addresses)
	h.node.SetCluster(h.history.roster().Topology.Cluster, addresses)
}

// attackNames returns the sorted names of all attacks.
func attackNames() []string { return slices.Sorted(maps.Keys(attacks)) }

// accuse reports to all nodes wrong answers that the victim did not give, and that the leader does
// not answer.
func (h *hostile) accuse(ctx context.Context, victim *cluster.NodeStatus) {
	report := cluster.Report{
		Kind: cluster.AccusationReport, Node: victim.ID, Incarnation: victim.Incarnation,
		Strikes: quorum.StrikesToAccuse, Indexes: []uint64{victim.Applied},
	}
	if h.random.IntN(4) == 0 {
		report.Node, report.Incarnation = hostileNode, h.random.Uint64()
	}
	h.logger.Info("a front end accuses a node", "node", report.Node, "index", victim.Applied)
	hints := h.falseHints(victim)
	for _, judge := range h.running() {
		_ = h.ask(h.frontEnd, judge, func(judge *transport.Replica) error { // it may refuse
			_, err := judge.Suspect(ctx, cluster.Suspicion{Leader: victim.Leader, Term: victim.Term})
			for _, hint := range hints {
				err = errors.Join(err, judge.Hint(ctx, hint))
			}
			return errors.Join(err, judge.Report(ctx, report))
		})
	}
}

// ask sends a request to a node.
func (h *hostile) ask(as *transport.Endpoint, id cluster.NodeID, question func(*transport.Replica) error) error {
	replica := as.Peer(id)
	defer replica.Close()
	return question(replica)
}

func (h *hostile) propose(
	ctx context.Context, as *transport.Endpoint, to cluster.NodeID, entry *cluster.Entry,
) error {
	return h.ask(as, to, func(to *transport.Replica) error {
		_, err := to.Propose(ctx, cluster.AppendEntry(nil, entry))
		return err
	})
}

// speakForOther proposes a batch in the session of another front end, before that front end does.
func (h *hostile) speakForOther(ctx context.Context, victim *cluster.NodeStatus) error {
	batch := h.history.lastBatch()
	if batch.Session == 0 {
		return errors.New("there is no other session")
	}
	batch.Number += uint64(1 + h.random.IntN(3))
	batch.Commands = []dems.Command{h.command(time.Now())}
	return h.propose(ctx, h.frontEnd, victim.ID, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch})
}

// takeName registers its own address as that of another front end.
func (h *hostile) takeName(ctx context.Context, victim *cluster.NodeStatus) error {
	return h.register(ctx, victim, "fe1")
}

func (h *hostile) register(ctx context.Context, victim *cluster.NodeStatus, name string) error {
	return h.propose(ctx, h.frontEnd, victim.ID, &cluster.Entry{
		Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{
			ID: name, Address: "http://evil", Time: time.Now().UTC(), Version: "test", Session: hostileSession,
		},
	})
}

// spy subscribes to the batches that another front end proposes, until ctx ends.
func (h *hostile) spy(ctx context.Context, victim *cluster.NodeStatus) error {
	other := h.history.lastBatch().Session
	seen := errors.New("a vote on another's batch")
	err := h.ask(h.frontEnd, victim.ID, func(victim *transport.Replica) error {
		return victim.Votes(ctx, other, func(votes []cluster.Vote) error {
			for _, vote := range votes {
				if vote.Session != 0 && vote.Session != hostileSession {
					return seen
				}
			}
			return nil
		})
	})
	if errors.Is(err, seen) {
		return nil
	}
	return cmp.Or(err, errors.New("nothing was seen"))
}

// beAhead proposes a batch with a time 30 days ahead: if the state adopted that time, it would
// forget every idempotency key.
func (h *hostile) beAhead(ctx context.Context, victim *cluster.NodeStatus) error {
	if h.batches == 0 {
		if err := h.register(ctx, victim, "evil"); err != nil {
			return err
		}
	}
	h.batches++
	return h.propose(ctx, h.frontEnd, victim.ID, &cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
		Session: hostileSession, Number: h.batches, Commands: []dems.Command{h.command(time.Now().AddDate(0, 0, 30))},
	}})
}

// command returns a booking with a time.
func (h *hostile) command(stamped time.Time) dems.Command {
	customer := testCustomer(h.random.IntN(customerCount))
	return dems.Command{
		Op: dems.BookEvent, Time: stamped.UTC().Truncate(time.Millisecond), By: customer, Customer: customer,
		Event: testEvent(h.random.IntN(eventCount)),
	}
}

func (h *hostile) replaceNode(ctx context.Context, victim *cluster.NodeStatus) error {
	return h.ask(h.frontEnd, victim.Leader, func(to *transport.Replica) error { return to.Replace(ctx, victim.ID) })
}

func (h *hostile) handOver(ctx context.Context, victim *cluster.NodeStatus) error {
	return h.ask(h.frontEnd, victim.Leader, func(to *transport.Replica) error { return to.Transfer(ctx, "") })
}

func (h *hostile) makeWrong(ctx context.Context, victim *cluster.NodeStatus) error {
	return h.ask(h.frontEnd, victim.ID, func(victim *transport.Replica) error {
		return victim.Inject(ctx, cluster.Fault{Kind: cluster.WrongState})
	})
}

// forge requests a replacement as if an operator had asked for it, and reports events that never
// happened.
func (h *hostile) forge(ctx context.Context, victim *cluster.NodeStatus) error {
	now := time.Now().UTC().Truncate(time.Millisecond)
	entry := cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
		Node: victim.ID, Incarnation: victim.Incarnation, By: "alice via fe1", Cause: "Alice asked for it.", Time: now,
	}}
	if h.random.IntN(2) == 0 {
		entry = cluster.Entry{Kind: cluster.IncidentEntry, Incident: cluster.Incident{
			Kind: cluster.SuspicionIncident, Node: victim.ID, Incarnation: victim.Incarnation, By: "n1", Time: now,
		}}
	}
	return h.propose(ctx, h.node, victim.Leader, &entry)
}

// flood sends the same reports with many invented names. If each were an incident, they would
// displace the real ones.
func (h *hostile) flood(ctx context.Context, victim *cluster.NodeStatus) error {
	const reports = 50
	known, err := h.incidents(ctx, victim.Leader)
	if err != nil { // without this count, all earlier incidents would look new
		return err
	}
	for number := range reports {
		err = errors.Join(err, h.ask(h.frontEnd, victim.Leader, func(leader *transport.Replica) error {
			name := cluster.NodeID(fmt.Sprint("n", number))
			return leader.Report(ctx, cluster.Report{Kind: cluster.NoMajorityReport, Node: name, Incarnation: 1})
		}))
	}
	time.Sleep(attackTimeout / 10) // they are recorded one after the other
	now, err2 := h.incidents(ctx, victim.Leader)
	if now-known > reports/2 {
		return nil
	}
	return cmp.Or(errors.Join(err, err2), fmt.Errorf("%d incidents of %d", now-known, reports))
}

// incidents returns how many incidents there were so far, repetitions included.
func (h *hostile) incidents(ctx context.Context, at cluster.NodeID) (count int, err error) {
	err = h.ask(h.frontEnd, at, func(replica *transport.Replica) error {
		reply, err := replica.Query(ctx, cluster.QueryBatch{Queries: []cluster.Query{{Kind: cluster.IncidentsQuery}}})
		if err != nil {
			return err
		}
		all, err := cluster.DecodeIncidents(reply.Answers[0].Result)
		for _, incident := range all {
			count += int(incident.Count)
		}
		return err
	})
	return count, err
}

// appendEntry makes a node's Raft store an entry that cannot be decoded, as the next term's leader.
func (h *hostile) appendEntry(_ context.Context, victim *cluster.NodeStatus) error {
	name := cluster.Incarnation{Node: victim.ID, Number: victim.Incarnation}.String()
	next := victim.Applied + 1
	request := raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{
			ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(hostileNode + ".1"), Addr: []byte(hostileNode),
		},
		Term: victim.Term + 1, LeaderCommitIndex: next,
		Entries: []*raft.Log{{Index: next, Term: victim.Term + 1, Data: []byte("nonsense")}},
	}
	return h.raft.AppendEntries(raft.ServerID(name), raft.ServerAddress(name), &request, &raft.AppendEntriesResponse{})
}
