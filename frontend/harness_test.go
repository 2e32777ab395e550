package frontend

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

// harness is a front end's core with a fake cluster. It runs in a synctest bubble, where time passes only while every
// goroutine waits. A goroutine that never exits fails the test.
type harness struct {
	t     *testing.T
	fake  *fakeCluster
	core  *Core
	stops []func()
}

// requestDeadline is how long a request may take in the tests, which is nearly the deadline of the REST layer. It is
// not a multiple of any other duration, so that no other timer fires at the same moment.
const requestDeadline = 10*time.Second + 3333*time.Microsecond

// immediately is the time limit for something that must not wait for any timer. Computing takes no virtual time.
const immediately time.Duration = 0

// waitForPolls waits until the front ends have polled every node's status, and so know of a change to the fake cluster.
func waitForPolls() { time.Sleep(2 * members.PollInterval) }

// simulate runs body with a front end and a cluster of some nodes.
func simulate(t *testing.T, nodes int, body func(h *harness), options ...func(*Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, fake: newFakeCluster(t, nodes)}
		defer h.stop()
		h.core = h.start("fe1", options...)
		body(h)
	})
}

// withReadyFrontEnd is like simulate, with a front end that has opened its session and learned the cities.
func withReadyFrontEnd(t *testing.T, nodes int, body func(h *harness), options ...func(*Config)) {
	t.Helper()
	simulate(t, nodes, func(h *harness) {
		h.awaitReady(h.core)
		body(h)
	}, options...)
}

// start starts another front end.
func (h *harness) start(id string, options ...func(*Config)) *Core {
	h.t.Helper()
	logger := slog.New(slog.DiscardHandler)
	if os.Getenv("DEMS_TEST_LOG") != "" {
		logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	config := Config{ID: id, Address: "http://" + id, Nodes: h.fake.addresses(), Dial: h.fake.dial, Logger: logger}
	for _, option := range options {
		option(&config)
	}
	core, err := NewCore(config)
	if err != nil {
		h.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { core.Run(ctx) })
	stopped := false
	h.stops = append(h.stops, func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		started := time.Now()
		running.Wait()
		if took := time.Since(started); took > 0 {
			h.t.Errorf("Run took %v to end", took)
		}
	})
	return core
}

func (h *harness) stop() {
	for _, stop := range h.stops {
		stop()
	}
}

// awaitReady waits up to a second until core has learned the cities and opened its session.
func (h *harness) awaitReady(core *Core) {
	h.t.Helper()
	for range 1000 {
		if core.reader.FirstCities() != nil && core.proposer.Session() != 0 {
			return
		}
		time.Sleep(time.Millisecond)
	}
	h.t.Fatal("the front end is not ready")
}

// node returns n1 for the number 1, and so on.
func (h *harness) node(number int) *fakeNode { return h.fake.nodes[number-1] }

// do sends a command within requestDeadline.
func (h *harness) do(command dems.Command) (Reply, error) { return h.doAt(h.core, command) }

func (h *harness) doAt(core *Core, command dems.Command) (Reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestDeadline)
	defer cancel()
	if command.Op.Mutates() {
		return core.Do(ctx, command)
	}
	return core.Read(ctx, command)
}

// mustSucceed sends a command, which has to succeed within the given time.
func (h *harness) mustSucceed(command dems.Command, within time.Duration) Reply {
	h.t.Helper()
	return h.mustSucceedAt(h.core, command, within)
}

func (h *harness) mustSucceedAt(core *Core, command dems.Command, within time.Duration) Reply {
	h.t.Helper()
	started := time.Now()
	reply, err := h.doAt(core, command)
	if err != nil {
		h.t.Fatalf("%s: %v", command.Op, err)
	}
	if reply.Result.Code != dems.OK {
		h.t.Fatalf("%s: refused: %v", command.Op, reply.Result.Code)
	}
	if took := time.Since(started); took > within {
		h.t.Errorf("%s took %v, more than %v", command.Op, took, within)
	}
	return reply
}

// mustFail sends a command, which has to fail with the given code within the given time.
func (h *harness) mustFail(command dems.Command, want dems.Code, within time.Duration) {
	h.t.Helper()
	started := time.Now()
	reply, err := h.do(command)
	if dems.CodeOf(err) != want {
		h.t.Errorf("%s: got %+v and %v, want %s", command.Op, reply, err, want)
	}
	if took := time.Since(started); took > within {
		h.t.Errorf("%s took %v to fail, more than %v", command.Op, took, within)
	}
}

// outcome is the outcome of a command that was sent in the background.
type outcome struct {
	reply Reply
	err   error
	took  time.Duration
}

// doInBackground sends a command and returns a channel for its outcome.
func (h *harness) doInBackground(command dems.Command) <-chan outcome {
	result := make(chan outcome, 1)
	go func() {
		started := time.Now()
		reply, err := h.do(command)
		result <- outcome{reply, err, time.Since(started)}
	}()
	return result
}

// awaitSuccess waits for the outcome of a command, which has to succeed within the given time.
func (h *harness) awaitSuccess(result <-chan outcome, within time.Duration) Reply {
	h.t.Helper()
	got := <-result
	if got.err != nil || got.reply.Result.Code != dems.OK {
		h.t.Fatalf("got %+v and %v", got.reply, got.err)
	}
	if got.took > within {
		h.t.Errorf("took %v, more than %v", got.took, within)
	}
	return got.reply
}

// awaitCode waits for the outcome of a command that has to fail.
func (h *harness) awaitCode(result <-chan outcome, want dems.Code) {
	h.t.Helper()
	if got := <-result; dems.CodeOf(got.err) != want {
		h.t.Errorf("got %+v and %v, want %s", got.reply, got.err, want)
	}
}

// countInLog returns how often the log contains a command, and how often it was executed. The nodes execute a batch
// only once, even if it is in the log several times.
func (h *harness) countInLog(command dems.Command) (logged, executed int) {
	h.t.Helper()
	h.fake.mu.Lock()
	defer h.fake.mu.Unlock()
	if !command.Op.Mutates() { // a read that goes through the log has no time there
		command.Time = time.UnixMilli(0).UTC()
	}
	seen := map[[2]uint64]bool{}
	for _, data := range h.fake.log {
		entry, err := cluster.DecodeEntry(data)
		if err != nil {
			h.t.Fatal(err)
		}
		for _, c := range entry.Batch.Commands {
			if c == command {
				logged++
				if batch := [2]uint64{entry.Batch.Session, entry.Batch.Number}; !seen[batch] {
					seen[batch] = true
					executed++
				}
			}
		}
	}
	return logged, executed
}

func (h *harness) wantTimesExecuted(command dems.Command, times int) {
	h.t.Helper()
	if logged, executed := h.countInLog(command); executed != times {
		h.t.Errorf("%s took effect %d times (it is in the log %d times), want %d", command.Op, executed, logged, times)
	}
}

// voteCount is how many voters agreed on a reply, and how many were asked.
type voteCount struct{ agreeing, asked int }

func (h *harness) wantVotes(reply Reply, want voteCount) {
	h.t.Helper()
	if reply.Agreeing != want.agreeing || reply.Asked != want.asked {
		h.t.Errorf("votes %d/%d, want %d/%d", reply.Agreeing, reply.Asked, want.agreeing, want.asked)
	}
}

// seatCount describes the seats of an event.
type seatCount struct{ capacity, booked uint32 }

func (h *harness) wantEvent(reply Reply, want seatCount) {
	h.t.Helper()
	if reply.Result.Event.Capacity != want.capacity || reply.Result.Event.Booked != want.booked {
		h.t.Errorf("event %+v, want capacity %d and %d booked", reply.Result.Event, want.capacity, want.booked)
	}
}

func equal(t *testing.T, want, got any) {
	t.Helper()
	if difference := cmp.Diff(want, got); difference != "" {
		t.Errorf("-want +got:\n%s", difference)
	}
}

// The commands of the tests. Events are numbered; customers too. The times are arbitrary.

var (
	toronto = dems.City{'T', 'O', 'R'}
	manager = dems.UserID{City: toronto, Role: dems.Manager, Number: 1}
)

// testEvent returns a seminar on a different date for each number. It uses 25 days of each month, so 300 of each year,
// beginning with 2019.
func testEvent(number int) dems.EventKey {
	return dems.EventKey{Type: dems.Seminar, ID: dems.EventID{
		City: toronto, Slot: dems.Morning, Date: dems.Date{Year: uint8(19 + number/300), Month: uint8(1 + number/25%12),
			Day: uint8(1 + number%25)},
	}}
}

func testCustomer(number int) dems.UserID {
	return dems.UserID{City: toronto, Role: dems.Customer, Number: uint16(number)}
}

func addEvent(number int, capacity uint32) dems.Command {
	return dems.Command{Op: dems.AddEvent, Time: time.UnixMilli(1000).UTC(), By: manager, Event: testEvent(number),
		Capacity: capacity}
}

func book(customer, event int) dems.Command {
	return dems.Command{
		Op: dems.BookEvent, Time: time.UnixMilli(2000).UTC(), By: testCustomer(customer),
		Customer: testCustomer(customer),
		Event:    testEvent(event),
	}
}

func getEvent(number int) dems.Command {
	return dems.Command{Op: dems.GetEvent, Time: time.UnixMilli(3000).UTC(), By: manager, Event: testEvent(number)}
}

func schedule(customer int) dems.Command {
	return dems.Command{
		Op: dems.GetBookingSchedule, Time: time.UnixMilli(3000).UTC(), By: testCustomer(customer),
		Customer: testCustomer(customer),
	}
}

func listEvents() dems.Command {
	return dems.Command{
		Op: dems.ListEventAvailability, Time: time.UnixMilli(3000).UTC(), By: manager,
		Event: dems.EventKey{Type: dems.Seminar},
	}
}

// withKey returns the command with an idempotency key.
func withKey(command dems.Command, key string) dems.Command {
	command.Key = key
	return command
}

// alterCapacity returns a lie, a way in which a fake node is wrong: every event has more seats than it really has.
func alterCapacity(by uint32) func(int, *dems.Result) {
	return func(_ int, result *dems.Result) {
		result.Event.Capacity += by
		result.Code = dems.OK
	}
}

// wrongCapacityOf9 is a wrong answer: the first event has 9 seats.
var wrongCapacityOf9 = cluster.AppendResults(nil, []dems.Result{{Event: dems.EventView{Key: testEvent(1), Capacity: 9}}})

// answerWith returns a lie: the answer to every read is result.
func answerWith(result []byte) func(*cluster.Query, *cluster.Answer) {
	return func(_ *cluster.Query, answer *cluster.Answer) { answer.Result = result }
}

// hugeVersion is a lie: answers are of a version that does not exist.
func hugeVersion(_ *cluster.Query, answer *cluster.Answer) { answer.Version = 1 << 62 }

// claimToLead returns a lie: a node leads in a term that does not exist.
func claimToLead(id cluster.NodeID) func(*cluster.NodeStatus) {
	return func(status *cluster.NodeStatus) { status.Leader, status.Term = id, 1<<60 }
}
