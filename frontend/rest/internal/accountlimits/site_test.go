package accountlimits_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/internal/cost"
	"dems/frontend/rest/internal/accountlimits"
	"dems/test/fakecluster"
)

var (
	manager = dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Manager}
	// Both are in the future of synctest's clock.
	free = eventKey("seminar/TORE010135")
	paid = eventKey("seminar/TORE020135")
)

func eventKey(text string) (key dems.EventKey) {
	if err := key.UnmarshalText([]byte(text)); err != nil {
		panic(err)
	}
	return key
}

// nodes is a state machine that counts the reads that real nodes would log.
type nodes struct {
	*fakecluster.Cluster
	loggedReads               int
	losesWrites               bool   // their outcome is unknown, and they are not applied
	beforeWrite, beforeLookup func() // may be nil
}

func (n *nodes) Do(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	if n.beforeWrite != nil {
		n.beforeWrite()
	}
	if n.losesWrites {
		return frontend.Reply{}, &dems.Error{Code: dems.Indeterminate}
	}
	reply, err := n.Cluster.Do(ctx, command)
	if ctx.Err() != nil {
		return frontend.Reply{}, &dems.Error{Code: dems.Indeterminate}
	}
	return reply, err
}

func (n *nodes) Read(ctx context.Context, command dems.Command) (frontend.Reply, error) {
	if !cost.IsUnlogged(ctx) {
		n.loggedReads++
	}
	return n.Cluster.Read(ctx, command)
}

func (n *nodes) ReadUnlogged(ctx context.Context, command dems.Command) (dems.Result, error) {
	if n.beforeLookup != nil {
		n.beforeLookup()
	}
	return n.Cluster.ReadUnlogged(ctx, command)
}

// DoSome executes all of commands, so a write that slips through with the first command is noticed.
func (n *nodes) DoSome(ctx context.Context, commands []dems.Command) (all frontend.Replies, _ error) {
	for _, command := range commands {
		do := n.Read
		if command.Op.Mutates() {
			do = n.Do
		}
		reply, err := do(ctx, command)
		if err != nil {
			return all, err
		}
		all.Results = append(all.Results, reply.Result)
	}
	return all, nil
}

// site has a free and a paid event behind the limits.
type site struct {
	t       *testing.T
	nodes   *nodes
	limited *accountlimits.Cluster
	omitted int
	keys    int
}

// run runs test in virtual time.
func run(t *testing.T, config accountlimits.Config, test func(s *site)) {
	synctest.Test(t, func(t *testing.T) {
		machine, err := fakecluster.NewCluster()
		if err != nil {
			t.Fatal(err)
		}

		s := &site{t: t, nodes: &nodes{Cluster: machine}}
		config.Nodes = s.nodes
		config.Omitted = func(string) { s.omitted++ }
		s.limited = accountlimits.New(config)
		s.addEvent(free, 1000, dems.Details{SeatsPerCustomer: 100})
		s.addEvent(paid, 1, dems.Details{Paid: true})
		test(s)
	})
}

func (s *site) addEvent(key dems.EventKey, capacity uint32, details dems.Details) {
	s.t.Helper()
	s.as(manager, "").expect(dems.Command{Op: dems.AddEvent, Event: key, Capacity: capacity, Patch: dems.NewPatch(details)}, dems.OK)
}

type user struct {
	*site
	id  dems.UserID
	ctx context.Context
}

// as returns id as an account of mailbox, or as a user with an ordinary token if mailbox is "".
func (s *site) as(id dems.UserID, mailbox string) user {
	who := access.UserIdentity(id)
	who.Account = mailbox
	who.Mailbox = mailbox
	return user{s, id, accountlimits.WithCaller(s.t.Context(), &who)}
}

func (s *site) account(name any, mailbox string) user {
	return s.as(dems.UserID{City: manager.City, Role: dems.Customer, Name: fmt.Sprint(name)}, mailbox)
}

// disconnected returns u as a caller who waits for no response. Its writes are still applied.
func (u user) disconnected() user {
	ctx, disconnect := context.WithCancel(u.ctx)
	disconnect()
	u.ctx = ctx
	return u
}

// fill completes command as the REST layer would. The key "new" stands for an unused one.
func (u user) fill(command dems.Command) dems.Command {
	command.By = u.id
	command.Time = time.Now().UTC()
	if u.id.IsCustomer() && command.Ticket == 0 {
		command.Customer = u.id
	}
	if command.Key == "new" {
		u.keys++
		command.Key = fmt.Sprint("key-", u.keys)
	}
	return command
}

func (u user) do(command dems.Command) (dems.Result, dems.Code) {
	reply, err := u.limited.Do(u.ctx, u.fill(command))
	if err != nil {
		return dems.Result{}, dems.CodeOf(err)
	}
	return reply.Result, reply.Result.Code
}

func (u user) expect(command dems.Command, want dems.Code) dems.Result {
	u.t.Helper()
	result, code := u.do(command)
	if code != want {
		u.t.Fatalf("%s by %s: got %s, want %s", command.Op, u.id, code, want)
	}
	return result
}

// spendBookings books and cancels count times.
func (u user) spendBookings(count int) {
	u.t.Helper()
	for range count {
		u.expect(book, dems.OK)
		u.expect(cancel, dems.OK)
	}
}

// spendWrites sends rejected writes until the limit stops them, and returns their number.
func (u user) spendWrites(command dems.Command) (count int) {
	for ; count < 10_000; count++ {
		if _, code := u.do(command); code == dems.RateLimited {
			break
		}
	}
	return count
}

var (
	book   = dems.Command{Op: dems.BookEvent, Event: free, Key: "new"}
	cancel = dems.Command{Op: dems.CancelEvent, Event: free, Key: "new"}
	// bookNothing is rejected by the nodes.
	bookNothing = dems.Command{Op: dems.BookEvent, Event: eventKey("seminar/TORE030135"), Key: "new"}
)

func order(key string, seats uint32) dems.Command {
	return dems.Command{Op: dems.PutOrder, Key: key, Party: dems.Party{OrderID: "family"}, Items: &[]dems.Item{{Event: free, Seats: seats}}}
}

func withKey(command dems.Command, key string) dems.Command {
	command.Key = key
	return command
}
