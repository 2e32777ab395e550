// Package fakecluster is a front end over one state machine in memory, for tests of clients. The
// REST layer and the rules are the real ones. A mutex orders the operations, and there are no
// votes. The nodes n1, n2 and n3, of which n3 is down, are names in the configuration: they can be
// replaced and get faults, which change no answer. Tests can make requests fail with a code, cut
// connections before or after a request is applied, or suppress the answer.
//
// It starts no goroutine but those of net/http, which end with Close or with their connections.
package fakecluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/fsm"
	"dems/internal/feature"
)

// session is the session of all commands. It is the first one that is opened.
const session = 1

// start is when all servers registered, and the time of the first incident. Every later incident is
// a second after the one before.
var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// Cluster is one state machine. It implements rest.Cluster and is safe for concurrent use.
// Several front ends may share it. It has many methods because the interface does.
type Cluster struct {
	mu        sync.Mutex
	machine   *fsm.Machine
	leader    cluster.NodeID
	records   map[dems.City][][]byte // the city logs of level 1
	segments  map[uint64][]byte      // the facts of each sealed segment of the history, by its number
	decoded   decodedHistory
	failing   []dems.Code     // the codes of the next answers
	applied   int             // mutating commands that reached the state machine, replays included
	waiting   []chan struct{} // closed when the next one has been applied
	faults    map[cluster.NodeID]cluster.Fault
	problems  map[cluster.NodeID][]cluster.Problem
	incidents int                                     // number of reports
	observers []func(canWrite bool) []cluster.Problem // one for each front end
}

// NewCluster returns a cluster at the floor, with the default cities and the nodes n1, n2 and n3 registered.
func NewCluster() (*Cluster, error) {
	c, err := NewAtLevel1()
	if err != nil {
		return nil, err
	}
	_, err = c.Change(context.Background(), cluster.Change{Kind: cluster.Raise, Level: cluster.Floor})
	return c, err
}

// NewAtLevel1 is like NewCluster, for tests that need a history with old changes. Such a test writes them with Do, and
// raises the level with Change, up to the floor before it sends requests to a front end.
func NewAtLevel1() (*Cluster, error) {
	c := &Cluster{
		machine: fsm.New(dems.DefaultCities()), leader: "n1", records: make(map[dems.City][][]byte),
		segments: make(map[uint64][]byte),
		faults:   make(map[cluster.NodeID]cluster.Fault), problems: make(map[cluster.NodeID][]cluster.Problem),
	}
	return c, c.bootstrap()
}

// bootstrap adds the nodes, and opens a session.
func (c *Cluster) bootstrap() error {
	if err := c.addNodes(); err != nil {
		return err
	}
	return c.register("fe0", "http://127.0.0.1:9") // opens the session; no server has this address
}

func (c *Cluster) addNodes() error {
	c.mu.Lock()
	defer c.mu.Unlock()

	members := []cluster.Member{
		{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter}, {ID: "n2", Incarnation: 1, Suffrage: cluster.Voter},
		{ID: down, Incarnation: 2, Suffrage: cluster.Voter},
	}
	if err := c.configureLocked(members); err != nil {
		return err
	}
	for number, member := range members {
		registration := cluster.Registration{
			ID: string(member.ID), Address: fmt.Sprintf("127.0.0.1:%d", 7001+number), Version: "v1", Time: start,
			Incarnation: member.Incarnation, Cities: c.machine.Cities().String(),
		}
		_, err := c.applyLocked(cluster.Entry{Kind: cluster.RegisterNodeEntry, Registration: registration})
		if err != nil {
			return err
		}
	}
	return nil
}

// register adds a front end to the registry.
func (c *Cluster) register(id, address string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	opened := uint64(1 + len(c.machine.Registry().FrontEnds))
	_, err := c.applyLocked(cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{
		ID: id, Address: address, Version: "v1", Time: start, Session: opened,
	}})
	return err
}

// applyLocked applies an entry. From level 2 on, a batch is stamped with the time of its command.
func (c *Cluster) applyLocked(entry cluster.Entry) (fsm.Applied, error) {
	if entry.Kind == cluster.BatchEntry && c.machine.Level() > cluster.Level1 {
		now := entry.Batch.Commands[0].Time
		entry.Time = cluster.Time{AtLeast: now, AtMost: now}
	}

	applied, err := c.machine.Apply(c.machine.Index()+1, cluster.AppendEntry(nil, &entry))
	if err == nil && applied.Refused != "" {
		err = errors.New(applied.Refused)
	}
	for _, record := range applied.Records {
		c.records[record.City] = append(c.records[record.City], record.Line)
	}
	for _, sealed := range applied.Sealed {
		c.segments[sealed.Number] = sealed.Facts
	}
	return applied, err
}

// Fail makes the next operations fail with these codes, one after the other, without being applied.
// For dems.OK an operation succeeds.
func (c *Cluster) Fail(codes ...dems.Code) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failing = append(c.failing, codes...)
}

// Applied returns how many mutating commands reached the state machine, replays included.
func (c *Cluster) Applied() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.applied
}

// NextApplied returns a channel that is closed when the next mutating command has been applied.
func (c *Cluster) NextApplied() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := make(chan struct{})
	c.waiting = append(c.waiting, next)
	return next
}

// failureLocked returns the error that Fail has set for the next operation.
func (c *Cluster) failureLocked() error {
	if len(c.failing) == 0 {
		return nil
	}
	code := c.failing[0]
	c.failing = c.failing[1:]
	if code == dems.OK {
		return nil
	}
	return &dems.Error{Code: code}
}

// requireLocked rejects a request that needs a higher feature level than the cluster has.
func (c *Cluster) requireLocked(needed cluster.Level) error {
	if needed > c.machine.Level() {
		return &dems.Error{Code: dems.UpgradeRequired}
	}
	return nil
}

// admitLocked is requireLocked for command. As a real front end does, it makes a removal rebook if the level has no guard.
func (c *Cluster) admitLocked(command *dems.Command) error {
	if command.OmitsPolicy() && !feature.Has(c.machine.Level(), feature.GuardedRemovals) {
		command.Bookings = dems.Rebook
	}
	return c.requireLocked(cluster.LevelOfCommand(command))
}

// Restart replaces the state with what a snapshot of it restores.
func (c *Cluster) Restart() error {
	c.mu.Lock()
	defer c.mu.Unlock()

	var snapshot bytes.Buffer
	if _, err := c.machine.Snapshot().WriteTo(&snapshot); err != nil {
		return err
	}
	restored, err := fsm.Restore(&snapshot, dems.DefaultCities())
	if err == nil {
		c.machine = restored
	}
	return err
}

// Check checks the digest and the invariants of the state.
func (c *Cluster) Check() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if digest, computed := c.machine.Digest(), c.machine.Recompute(); digest != computed {
		return fmt.Errorf("digest %s, recomputed %s", digest, computed)
	}
	return c.machine.CheckInvariants()
}

// Standing implements rest.Cluster.
func (c *Cluster) Standing() frontend.Standing {
	c.mu.Lock()
	defer c.mu.Unlock()
	return frontend.Standing{Level: c.machine.Level(), InTouch: true}
}

// LogIndex implements rest.Cluster. It never advances, so the load limits never take the cluster for busy.
func (c *Cluster) LogIndex() uint64 { return 0 }

func (c *Cluster) Cities(context.Context) (dems.Cities, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.machine.Cities(), true
}

func (c *Cluster) Do(_ context.Context, command dems.Command) (frontend.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return frontend.Reply{}, err
	}
	if command.ChecksHolder() && !feature.Has(c.machine.Level(), feature.CheckedHolders) { // as a real front end does
		ticket := dems.Command{Op: dems.GetTicket, By: command.By, Ticket: command.Ticket}
		found, err := c.replyLocked(c.machine.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: ticket}).Result)
		if err != nil || found.Result.HasTicketOfOther(command.Customer) {
			found.Result = dems.Result{Code: dems.UnknownTicket}
			return found, err
		}
		command.Customer = dems.UserID{}
	}
	if err := c.admitLocked(&command); err != nil {
		return frontend.Reply{}, err
	}
	c.applied++
	applied, err := c.applyLocked(cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
		Session: session, Number: uint64(c.applied), Commands: []dems.Command{command},
	}})
	for _, next := range c.waiting {
		close(next)
	}
	c.waiting = nil
	if err != nil {
		return frontend.Reply{}, err
	}
	return c.replyLocked(applied.Results)
}

func (c *Cluster) Read(_ context.Context, command dems.Command) (frontend.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return frontend.Reply{}, err
	}
	if err := c.admitLocked(&command); err != nil {
		return frontend.Reply{}, err
	}
	answer := c.machine.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: command})
	return c.replyLocked(answer.Result)
}

// DoSome implements rest.Cluster. It executes only the first command.
func (c *Cluster) DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error) {
	do := c.Read
	if commands[0].Op.Mutates() {
		do = c.Do
	}

	reply, err := do(ctx, commands[0])
	if err != nil {
		return frontend.Replies{}, err
	}
	return frontend.Replies{Results: []dems.Result{reply.Result}, Sequence: reply.Sequence, Agreeing: reply.Agreeing, Asked: reply.Asked}, nil
}

func (c *Cluster) replyLocked(encoded []byte) (frontend.Reply, error) {
	results, err := cluster.DecodeResults(encoded)
	if err != nil || len(results) != 1 {
		return frontend.Reply{}, fmt.Errorf("%d results for one command: %v", len(results), err)
	}
	sequence := cmp.Or(results[0].Sequence, c.machine.Index()) // reads have none
	return frontend.Reply{Result: results[0], Sequence: sequence, Agreeing: 3, Asked: 3}, nil
}

// Peek implements rest.Cluster. It uses up none of the failures of Fail.
func (c *Cluster) Peek(_ context.Context, command dems.Command) (dems.Result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	answer := c.machine.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: command})
	reply, err := c.replyLocked(answer.Result)
	return reply.Result, err
}

// ReadSchedule implements rest.Cluster.
func (c *Cluster) ReadSchedule(
	_ context.Context, command dems.Command, after dems.EventKey, limit int,
) (frontend.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return frontend.Reply{}, err
	}

	query := cluster.Query{Kind: cluster.OperationQuery, Command: command, Browse: dems.Browse{After: after, Limit: limit}}
	return c.replyLocked(c.machine.Query(&query).Result)
}

// Browse implements rest.Cluster.
func (c *Cluster) Browse(_ context.Context, browse dems.Browse) (frontend.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return frontend.Reply{}, err
	}

	if err := c.requireLocked(cluster.Level(browse.Level())); err != nil {
		return frontend.Reply{}, err
	}
	answer := c.machine.Picture().Browse(&browse)
	return c.replyLocked(answer.Result)
}

func (c *Cluster) Registry(context.Context) (cluster.Registry, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.machine.Registry(), c.failureLocked()
}

// Transfer implements rest.Cluster. It transfers leadership to n2 if to is empty.
func (c *Cluster) Transfer(_ context.Context, to cluster.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return err
	}
	to = cmp.Or(to, "n2")
	_, err := c.memberStatusLocked(to)
	if err == nil {
		c.leader = to
	}
	return err
}

// pageRecords is how many records a page of a city log has.
const pageRecords = 2

func (c *Cluster) CityLog(_ context.Context, city dems.City, first uint64) (cluster.CityLogPage, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return cluster.CityLogPage{}, err
	}

	all := slices.Clone(c.records[city])
	for fact, err := range cluster.Facts(c.factsLocked()) {
		if err != nil {
			return cluster.CityLogPage{}, err
		}
		if fact.InCity(city) {
			all = append(all, cluster.AppendCityRecord(nil, fact))
		}
	}

	page := cluster.CityLogPage{First: first, Total: uint64(len(all))}
	for number := first; number < min(first+pageRecords, page.Total); number++ {
		page.Records = append(page.Records, all[number]...)
	}
	return page, nil
}

// Votes implements rest.Cluster. There are none.
func (c *Cluster) Votes(ctx context.Context, _ func(frontend.Votes) error) error {
	<-ctx.Done()
	return nil
}

func (c *Cluster) Checks(context.Context) []frontend.Check { return nil }
