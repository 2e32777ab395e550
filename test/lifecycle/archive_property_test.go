package lifecycle

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/offline"
	"dems/test/internal/story"
	"dems/test/testscale"
)

// mixedSales sends random operations of every kind. It uses so few events and customers that each kind eventually
// succeeds.
type mixedSales struct {
	random  *rand.Rand
	tickets []dems.Ticket    // of the last order
	pending map[dems.Op]bool // the operations that haven't succeeded yet
}

func (m *mixedSales) pick(values ...string) string { return values[m.random.IntN(len(values))] }

// request returns a request with values for the parameters of all operations. The parser reads only those that op has.
func (m *mixedSales) request(op dems.Op) dems.Request {
	const seated, small, other = "TORM100527", "TORA100527", "TORE100527" // the first has a seating plan, the others one seat each
	r := dems.Request{
		Op: op.String(), By: "TORM0001", CustomerID: m.pick("TORC0001", "TORC0002", "TORC0003"),
		EventType: "seminar", EventID: m.pick(seated, small, other), Seconds: "10", Label: m.pick("Talks", "Lectures"),
		OldEventType: "seminar", OldEventID: m.pick(small, other), NewEventType: "seminar", NewEventID: m.pick(small, other),
		OrderID: "cart", Items: `[{"eventType":"seminar","eventID":"` + seated + `","seats":2,"category":"stalls"}]`,
		PlanID: m.pick("TOR:main", "TOR:spare"), Rows: `[{"section":"Stalls","row":"A","category":"stalls","places":"1-9"}]`,
		Ticket: "999999", // doesn't exist; replaced below once there are tickets
	}

	switch {
	case op == dems.AddEvent && r.EventID == seated:
		*r.Field(dems.ParamPlan) = "TOR:main"
		*r.Field(dems.ParamSeatsPerCustomer) = "4"
	case op == dems.AddEvent:
		r.Capacity = "1"
	case op == dems.SetTicketType:
		r.Give(dems.ParamTicketType, "")
	case op == dems.ReseatTicket:
		r.Place = fmt.Sprint("Stalls/A/", 1+m.random.IntN(9))
	}
	if op.Parameters().Has(dems.ParamTicket) && len(m.tickets) > 0 {
		ticket := m.tickets[m.random.IntN(len(m.tickets))]
		r.EventID, r.CustomerID, r.Ticket = seated, ticket.Customer.String(), fmt.Sprint(ticket.Number)
	}
	return r
}

// step sends at most one random operation. A third of the time, it chooses among those that haven't succeeded yet.
func (m *mixedSales) step(s *scenario) {
	ops := dems.Ops()
	if len(m.pending) > 0 && m.random.IntN(3) == 0 {
		ops = slices.Sorted(maps.Keys(m.pending))
	}
	op := ops[m.random.IntN(len(ops))]
	// Reads add no entry, and frequent removals would leave little to operate on.
	isRare := !op.Mutates() || op == dems.RemoveEvent || op == dems.RemovePlan || op == dems.CancelOrder
	if isRare && !m.pending[op] && m.random.IntN(8) > 0 {
		return
	}

	command, err := dems.DefaultCities().Parse(m.request(op))
	if err != nil {
		s.t.Fatalf("%v: %v", op, err)
	}
	if op.Mutates() {
		command.Key = fmt.Sprint("key-", m.random.Uint64())
	}
	reply, err := story.Ask(s.core, requestTimeout, command)
	if err != nil || reply.Result.Code != dems.OK {
		return
	}

	delete(m.pending, op)
	if op == dems.PutOrder {
		m.tickets = nil
		for _, ticket := range reply.Result.Order.Items[0].Tickets {
			m.tickets = append(m.tickets, dems.Ticket{Number: ticket.Number, Customer: command.Customer})
		}
	}
}

// For every log index, recovering from the backups and the log archive must produce the state that the nodes had there.
func TestArchiveRecoversEveryIndex(t *testing.T) {
	for seed := range testscale.Of[uint64](1, 10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			var digests sync.Map // by index
			configure := func(config *node.Config) {
				config.TrailingLogs = 100 // keeps the entries of a round until saveLog has read them
				config.Applied = func(entry node.AppliedEntry) { digests.Store(entry.Index, entry.State) }
			}
			runWithNodes(t, 3, configure, func(s *scenario) {
				v := newVault(s)
				v.saveBackup()
				v.saveLog()
				first := v.after
				playEverything(v, rand.New(rand.NewPCG(seed, 0)))

				s.t.Logf("%d entries", v.after-first)

				var want cluster.BackupID
				for index := first; index <= v.after; index++ {
					// A new leader's first entry never reaches the state machine, so the previous state is still
					// expected.
					if digest, isApplied := digests.Load(index); isApplied {
						want = cluster.BackupID{Index: index, Digest: digest.(cluster.Digest)}
					}
					got, _, err := v.recoverBefore(offline.Cut{Index: index + 1}, io.Discard)
					if err != nil || got.Head.ID != want {
						s.t.Fatalf("up to %d: %v, %v, want %v", index, got.Head.ID, err, want)
					}
				}
			})
		})
	}
}

// playEverything continues until every operation has succeeded, and every disturbance has happened.
func playEverything(v *vault, random *rand.Rand) {
	sales := &mixedSales{random: random, pending: make(map[dems.Op]bool)}
	for _, op := range dems.Ops() {
		sales.pending[op] = true
	}
	disturbances := []func(){
		v.restartAll,
		func() {
			leader := v.WaitLeader()
			v.KillNode(leader)
			v.book(v.core)
			v.saveLog()
			v.StartNode(leader)
		},
		func() { v.core = v.RestartCore("fe1") },
		func() { time.Sleep(11 * time.Second) }, // the holds of 10 s expire
		func() { v.saveBackup() },
	}

	const maxRounds = 60 // only to end a test that makes no progress
	order := random.Perm(len(disturbances))
	for round := 0; len(sales.pending) > 0 || round < len(order); round++ {
		if round == maxRounds {
			v.t.Fatalf("these have never succeeded: %v", sales.pending)
		}
		for range 40 + random.IntN(80) {
			sales.step(v.scenario)
		}
		if round < len(order) {
			disturbances[order[round]]()
			v.awaitHealth()
		}
		v.saveLog()
	}
}
