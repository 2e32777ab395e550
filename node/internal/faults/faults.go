package faults

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/node/internal/votes"
)

// ErrReleased is the error of a call that a mute node has blocked until the fault ended. The call was not carried out.
var ErrReleased = errors.New("a fault kept the node from responding")

// Faults holds the active faults of a node. They are not stored, so a restart clears them. Its methods are safe for
// concurrent use.
//
// A node that was not started for drills has a nil *Faults. Inject then returns an error, Clear and Halfway must not be
// called, and the other methods do nothing.
type Faults struct {
	corrupt func(seed uint64) string
	network Network

	mu     sync.Mutex
	active map[cluster.FaultKind]*activeFault // wrong-results, slow, mute and bug, at most one of each
}

// Network is the node's connection to other servers, which drills can cut or slow down. As with a cut cable, the node
// gets no error.
type Network interface {
	Impair(ctx context.Context, fault cluster.Fault) error // the error's text is shown to the operator
	Heal()
}

// activeFault is a fault that stays in effect until it is cleared, or until it is used up by affecting the requested
// number of calls. Faults.mu guards it.
type activeFault struct {
	delay   time.Duration
	left    int           // how many more calls or results it affects; negative if there is no limit
	over    chan struct{} // closed when it is used up or cleared
	cleared chan struct{} // closed only when it is cleared or replaced
}

// New returns the Faults of a node, or nil if enabled is false. corrupt makes a random change to the state, determined
// by seed, and returns a description of it.
func New(enabled bool, corrupt func(seed uint64) string, network Network) *Faults {
	if !enabled {
		return nil
	}
	return &Faults{corrupt: corrupt, network: network, active: make(map[cluster.FaultKind]*activeFault)}
}

// Inject starts fault, which replaces an active fault of the same kind. The kind NoFault clears all faults. For
// WrongState, done describes the change to the state.
func (f *Faults) Inject(ctx context.Context, fault cluster.Fault) (done string, err error) {
	problem := fault.Check()
	if f == nil {
		problem = "The node was not started for drills: start it with --enable-faults."
	}
	if problem != "" {
		return "", cluster.NewReplicaError(cluster.BadRequest, errors.New(problem))
	}
	switch fault.Kind {
	case cluster.NoFault:
		f.Clear()
		return "", nil
	case cluster.WrongState:
		return f.corrupt(rand.Uint64()), nil
	case cluster.Partition, cluster.Latency:
		if err := f.network.Impair(ctx, fault); err != nil {
			return "", cluster.NewReplicaError(cluster.BadRequest, err)
		}
		return "", nil
	}
	started := &activeFault{
		delay: fault.Delay, left: fault.Requests, over: make(chan struct{}), cleared: make(chan struct{}),
	}
	if fault.Requests == 0 {
		started.left = -1
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.active[fault.Kind].end()
	f.active[fault.Kind] = started
	return "", nil
}

// Clear clears all faults. It does not undo a change to the state.
func (f *Faults) Clear() {
	f.network.Heal()
	f.mu.Lock()
	defer f.mu.Unlock()
	for kind, active := range f.active {
		active.end()
		delete(f.active, kind)
	}
}

// applies reports whether a is still in effect. If isCall is true, it also counts one call against the limit. a may be
// nil.
func (a *activeFault) applies(isCall bool) bool {
	return a != nil && a.left != 0 && (!isCall || a.take(1) > 0)
}

// take counts up to wanted calls or results against the limit, and returns how many of them a affects. a may be nil.
func (a *activeFault) take(wanted int) int {
	if a == nil || a.left == 0 || wanted <= 0 {
		return 0
	}
	if a.left < 0 {
		return wanted
	}
	taken := min(wanted, a.left)
	a.left -= taken
	if a.left == 0 {
		close(a.over)
	}
	return taken
}

// end clears a, and releases all calls that it blocks. a may be nil.
func (a *activeFault) end() {
	if a == nil {
		return
	}
	if a.left != 0 {
		a.left = 0
		close(a.over)
	}
	close(a.cleared)
}

// Spoil falsifies the results in b while the fault WrongResults is active, and updates their digest to match. commands
// is the number of commands in the batch. The state is not changed.
func (f *Faults) Spoil(commands int, b *votes.Ballot) {
	results, count := f.takeWrongResults(b.Results, commands)
	if count == 0 {
		return
	}
	for i := range count {
		results[i] = wrongResult(&results[i], b.Vote.Node)
	}
	_, entry, _ := cluster.DecodeExecuted(b.Results) // takeWrongResults has decoded them
	b.Results = cluster.AppendExecuted(nil, results, entry)
	b.Vote.Results = cluster.DigestOf(b.Results)
}

// SpoilBatch is like Spoil for the batch in the log entry encoded, but a fault with a limit skips a front end's probe.
// A drill means the limit for clients' requests. A probe can come at any time, and would use it up without a strike.
func (f *Faults) SpoilBatch(encoded []byte, commands int, b *votes.Ballot) {
	if commands == 1 && f.hasWrongResultsLeft() && isProbe(encoded) {
		return
	}
	f.Spoil(commands, b)
}

// hasWrongResultsLeft reports whether the fault WrongResults is active with a limit.
func (f *Faults) hasWrongResultsLeft() bool {
	if f == nil {
		return false
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	fault := f.active[cluster.WrongResults]
	return fault != nil && fault.left > 0
}

// isProbe reports whether the log entry encoded is a front end's test write, which is a batch with a single getBooking.
// Clients' reads don't go through the log.
func isProbe(encoded []byte) bool {
	entry, err := cluster.DecodeEntry(encoded)
	return err == nil && len(entry.Batch.Commands) == 1 && entry.Batch.Commands[0].Op == dems.GetBooking
}

// Halfway simulates a bug in the middle of command. While the fault cluster.Bug is active, an order with the ID
// cluster.BugOrderID panics, and one with cluster.HangOrderID hangs until the fault is cleared.
func (f *Faults) Halfway(command *dems.Command) {
	hangs := command.OrderID == cluster.HangOrderID
	isTrigger := hangs || command.OrderID == cluster.BugOrderID
	if command.Op != dems.PutOrder || !isTrigger {
		return
	}

	f.mu.Lock()
	bug := f.active[cluster.Bug]
	isTriggered := bug.applies(true)
	f.mu.Unlock()

	if isTriggered && hangs {
		<-bug.cleared
	} else if isTriggered {
		panic("a drill has planted a bug")
	}
}

// SpoilReply falsifies the results in reply while the fault WrongResults is active. Their versions stay correct.
// isSample says that the queries are repeated for a check, which doesn't count against the fault's limit.
func (f *Faults) SpoilReply(queries []cluster.Query, reply *cluster.QueryReply, isSample bool) {
	if f == nil {
		return
	}
	for i := range min(len(queries), len(reply.Answers)) {
		answer := &reply.Answers[i]
		if len(answer.Result) > 0 && f.spoils(queries[i].Kind, isSample) {
			answer.Result = wrongAnswer(queries[i].Kind, answer.Result, reply.Node)
		}
	}
}

// spoils reports whether the answer to a query of the given kind should be wrong.
func (f *Faults) spoils(kind cluster.QueryKind, isSample bool) bool {
	if isAboutCluster(kind) {
		return f.Lies()
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	return f.active[cluster.WrongResults].applies(!isSample)
}

// isAboutCluster reports whether kind is one of the queries that front ends and monitors send in the background.
func isAboutCluster(kind cluster.QueryKind) bool {
	switch kind {
	case cluster.RegistryQuery, cluster.CatalogueQuery, cluster.IncidentsQuery, cluster.RevocationsQuery:
		return true
	}
	return false
}

// wrongAnswer returns a wrong version of right, the result of a query of the given kind. It differs from node to node.
func wrongAnswer(kind cluster.QueryKind, right []byte, node cluster.NodeID) []byte {
	if kind.ReadsContacts() {
		invented := cluster.Contact{Contact: dems.Contact{Name: string(node)}}
		return cluster.AppendFoundContacts(nil, &cluster.FoundContacts{Contacts: []cluster.Contact{invented}})
	}
	if kind.ReadsOutbox() {
		return cluster.Append(nil, &cluster.OutboxView{Head: cluster.OutboxHead{Data: string(node)}}, cluster.OutboxViewFields)
	}
	if kind == cluster.GuestQuery {
		var invented cluster.GuestPage
		copy(invented.Secret[:], node)
		return cluster.Append(nil, &invented, cluster.GuestPageFields)
	}
	if kind == cluster.DoorListQuery {
		list, _ := cluster.DecodeDoorList(right)
		return cluster.AppendDoorList(nil, &cluster.DoorList{Code: wrongResult(&dems.Result{Code: list.Code}, node).Code})
	}

	results, err := cluster.DecodeResults(right)
	if isAboutCluster(kind) || err != nil || len(results) != 1 {
		return append(slices.Clip(right), node...)
	}
	return cluster.AppendResults(nil, []dems.Result{wrongResult(&results[0], node)})
}

// takeWrongResults decodes encoded if the fault WrongResults is active. count is how many of the results the caller
// should falsify. It is at most limit, and is counted against the fault's own limit.
func (f *Faults) takeWrongResults(encoded []byte, limit int) (results []dems.Result, count int) {
	if f == nil {
		return nil, 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if fault := f.active[cluster.WrongResults]; fault != nil && fault.left != 0 {
		results, _ = cluster.DecodeResults(encoded) // none if they cannot be decoded
		count = fault.take(min(limit, len(results)))
	}
	return results, count
}

// wrongCodes are the error codes that falsified results have.
var wrongCodes = [...]dems.Code{dems.EventFull, dems.EventNotFound, dems.MonthlyLimit, dems.NotBooked, dems.AlreadyBooked}

// wrongResult returns a plausible but wrong version of right, which it may modify. For an order or a ticket, one detail
// is changed. Any other result becomes a rejection.
//
// The change depends on node, so nodes with consecutive IDs, such as n1 and n2, are wrong in different ways. Two nodes
// with the same wrong result would be a majority in a cluster of three.
func wrongResult(right *dems.Result, node cluster.NodeID) dems.Result {
	sum := 0
	for i := range len(node) {
		sum += int(node[i])
	}
	if alterDetail(right, uint8(1+sum%len(wrongCodes))) {
		return *right
	}

	code := wrongCodes[sum%len(wrongCodes)]
	if right.Code == code {
		code = dems.SameEvent
	}
	return dems.Result{Code: code, Sequence: right.Sequence}
}

// alterDetail adds more to one value in result: the first byte of a ticket code, an order's number of seats, or a
// ticket's number. It returns false if result has neither an order nor exactly one ticket.
func alterDetail(result *dems.Result, more uint8) bool {
	hasItems := result.Order != nil && len(result.Order.Items) > 0
	switch {
	case hasItems && len(result.Order.Items[0].Tickets) > 0:
		result.Order.Items[0].Tickets[0].Code[0] += more
	case hasItems:
		result.Order.Items[0].Seats += uint32(more)
	case len(result.Tickets) == 1:
		result.Tickets[0].Number += uint64(more)
	default:
		return false
	}
	return true
}

// Hold delays the caller while the node is slow. While the node is mute, it blocks until the fault or ctx ends, and
// then returns an error. After an error, the call must not be carried out.
//
// isCall is false for a message on an open stream. Such a message does not count against the fault's limit, and is
// released as soon as the fault is used up. A call stays blocked until the fault is cleared.
func (f *Faults) Hold(ctx context.Context, isCall bool) error {
	if f == nil {
		return nil
	}
	var delay time.Duration
	var released <-chan struct{}
	f.mu.Lock()
	if slow := f.active[cluster.Slow]; slow.applies(isCall) {
		delay = slow.delay
	}
	if mute := f.active[cluster.Mute]; mute.applies(isCall) {
		released = mute.over
		if isCall {
			released = mute.cleared
		}
	}
	f.mu.Unlock()
	if delay > 0 && !wait.For(ctx, delay) {
		return ctx.Err()
	}
	if released == nil {
		return nil
	}
	select {
	case <-released:
		return ErrReleased
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Lies reports whether the fault WrongResults is active without a limit. Only then does it affect the reads that also
// run in the background, such as the change feed. A drill means a limit for clients' requests, and those reads would
// either use it up, or add wrong results beyond it.
func (f *Faults) Lies() bool {
	if f == nil {
		return false
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	fault := f.active[cluster.WrongResults]
	return fault != nil && fault.left < 0
}
