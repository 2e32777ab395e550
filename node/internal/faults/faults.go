package faults

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
	"dems/node/internal/votes"
)

// ErrReleased is the error of a call that a fault held until the fault ended. The call was not
// carried out.
var ErrReleased = errors.New("a fault kept the node from responding")

// Faults are how a node misbehaves in a drill. Nil faults, of a node that was not started for
// drills, do nothing. Faults are not stored: they end with the node. Their methods are safe for
// concurrent use.
type Faults struct {
	corrupt func(seed uint64) string
	network Network

	mu     sync.Mutex
	active map[cluster.FaultKind]*activeFault // wrong-results, slow, mute and bug, at most one of each
}

// Network is what connects the node with others. Drills cut it and slow it down. As with a cut
// cable, the node itself does not notice.
type Network interface {
	Impair(ctx context.Context, fault cluster.Fault) error // the error is for people
	Heal()
}

// activeFault is a fault that lasts.
type activeFault struct {
	delay   time.Duration
	left    int           // requests or calls that it still spoils; negative: no limit
	over    chan struct{} // closed when it spoils no more calls
	cleared chan struct{} // closed when it was ended, not when it is used up
}

// New returns the faults of a node, nil unless it was started for drills. Corrupt changes the
// state at random, as the seed says, and returns what it did.
func New(enabled bool, corrupt func(seed uint64) string, network Network) *Faults {
	if !enabled {
		return nil
	}
	return &Faults{corrupt: corrupt, network: network, active: make(map[cluster.FaultKind]*activeFault)}
}

// Inject starts a fault, which replaces one of the same kind, or ends all faults. It returns what
// it did to the state, if anything.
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

// Clear ends all faults. A changed state stays changed.
func (f *Faults) Clear() {
	f.network.Heal()
	f.mu.Lock()
	defer f.mu.Unlock()
	for kind, active := range f.active {
		active.end()
		delete(f.active, kind)
	}
}

// applies reports whether a fault still applies, and uses it for one call. A nil fault does not.
func (a *activeFault) applies(isCall bool) bool {
	return a != nil && a.left != 0 && (!isCall || a.take(1) > 0)
}

// take uses a fault for as many of the wanted calls as it has left, and returns their number.
func (a *activeFault) take(wanted int) int {
	if a == nil || a.left == 0 || wanted <= 0 {
		return 0
	}
	if a.left < 0 {
		return wanted
	}
	taken := min(wanted, a.left)
	if a.left -= taken; a.left == 0 {
		close(a.over)
	}
	return taken
}

// end ends a fault and releases all calls that it holds.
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

// Spoil makes the results of a batch wrong, and their digest with them. It does not touch the
// state.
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

// Halfway panics in a command that sets the fault cluster.Bug off, or hangs until the fault is ended.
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

// SpoilReply makes the answers to reads wrong. Their versions stay right.
func (f *Faults) SpoilReply(queries []cluster.Query, reply *cluster.QueryReply) {
	for i := range min(len(queries), len(reply.Answers)) {
		if kind := queries[i].Kind; kind != cluster.OperationQuery && kind != cluster.TicketQuery {
			continue
		}
		if results, count := f.takeWrongResults(reply.Answers[i].Result, 1); count > 0 {
			results[0] = wrongResult(&results[0], reply.Node)
			reply.Answers[i].Result = cluster.AppendResults(nil, results)
		}
	}
}

// SpoilSegment changes a packed segment while results are wrong. It does not count as a wrong result.
func (f *Faults) SpoilSegment(packed []byte) {
	if f == nil {
		return
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if fault := f.active[cluster.WrongResults]; fault != nil && fault.left != 0 {
		packed[len(packed)/2] ^= 0xff
	}
}

// takeWrongResults decodes results and returns how many of them are to be wrong, at most so many.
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

// wrongCodes are the codes of wrong answers.
var wrongCodes = [...]dems.Code{dems.EventFull, dems.EventNotFound, dems.MonthlyLimit, dems.NotBooked, dems.AlreadyBooked}

// wrongResult returns a result that could be right but is not: mostly a refusal, and for an order or a
// ticket the same result with one other detail. It may change the right one. Nodes with neighbouring
// names give different ones: two nodes with the same wrong answer would be a majority of three.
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

// alterDetail adds to a code, to the seats of an order or to the number of a ticket. It reports false if the
// result is about no order and no single ticket.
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

// Hold delays a call while the node is slow, and holds it while the node is mute, until the fault
// or ctx ends. If Hold returns an error, the call must not be answered. A message of an open stream
// counts as no call, and is released when the fault has spoiled its last call.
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

// Lies reports whether the node gives wrong results. It does not use the fault up: a drill counts the requests
// of clients, and a consumer of the feed would take them away.
func (f *Faults) Lies() bool {
	if f == nil {
		return false
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	return f.active[cluster.WrongResults].applies(false)
}
