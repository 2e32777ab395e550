package simulation

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/test/testcluster"
)

// The leader falsifies one detail of its results, which depends on the command: a booked order's ticket code, a held
// order's number of seats, or a scanned ticket's number. It must be convicted, clients must get the correct results,
// and the incidents must not reveal the code.
func TestLiesAboutOrdersConvict(t *testing.T) {
	event, customer := shopEvent(0), shopCustomer(0)
	const noHold = 0
	order := func(id string, holdSeconds uint32) dems.Command {
		return dems.Command{
			Op: dems.PutOrder, By: webshop, Customer: customer, Party: dems.Party{OrderID: id}, Seconds: holdSeconds,
			Items: &[]dems.Item{{Event: event, Seats: 1}},
		}
	}

	for name, command := range map[string]func(dems.TicketCode) dems.Command{
		"a code": func(dems.TicketCode) dems.Command { return order("booked", noHold) },
		"seats":  func(dems.TicketCode) dems.Command { return order("held", 600) },
		"a scan": func(code dems.TicketCode) dems.Command {
			return dems.Command{Op: dems.CheckIn, By: managerOf(event), Event: event, Code: code}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &timed{Cluster: testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
					config.EnableFaults = true
				}})}
				c.core, c.leader = c.Core("fe1"), c.WaitLeader()
				do := func(command dems.Command) dems.Result {
					command.Time = time.Now()
					reply, err := c.core.Do(t.Context(), command)
					if err != nil {
						t.Fatal(err)
					}
					return reply.Result
				}

				patch := dems.NewPatch(dems.Details{SeatsPerCustomer: 2})
				do(dems.Command{Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 2, Patch: patch})
				ticket := do(order("booked", noHold)).Order.Items[0].Tickets[0]
				if err := c.core.Inject(t.Context(), c.leader, cluster.Fault{Kind: cluster.WrongResults}); err != nil {
					t.Fatal(err)
				}

				for range 3 { // three wrong results in a row lead to a conviction
					if got := do(command(ticket.Code)); !isRight(&got, ticket) {
						t.Errorf("the client gets %s", jsonOf(got))
					}
					time.Sleep(pollInterval)
				}

				c.waitIncident(cluster.ConvictionIncident, c.leader)
				incidents, err := c.core.Incidents(t.Context(), 0)
				// The falsified code differs only in its first byte, so the end of the code matches both versions.
				if text := jsonOf(incidents); err != nil || strings.Contains(text, ticket.Code.String()[4:]) {
					t.Errorf("%s, %v", text, err)
				}
			})
		})
	}
}

// isRight reports whether result has the true values: one seat for an order, and ticket wherever it shows one.
func isRight(result *dems.Result, ticket dems.Ticket) bool {
	if result.Order == nil {
		return len(result.Tickets) == 1 && result.Tickets[0].Number == ticket.Number
	}

	item := result.Order.Items[0]
	return item.Seats == 1 && (result.Outcome == dems.Held || item.Tickets[0] == ticket)
}

// This tests the simulation's own check that every ticket has exactly one code, which is unique and never logged.
func TestCheckCodes(t *testing.T) {
	first, second := dems.Ticket{Number: 1, Code: dems.TicketCode{1}}, dems.Ticket{Number: 2, Code: dems.TicketCode{2}}
	for name, test := range map[string]struct {
		later dems.Ticket // what a response shows after showing first twice
		trace string      // the servers' logs
		want  string      // part of the error; "" for none
	}{
		"right": {later: second, trace: "ticket=2"},
		// The X checks that a code is also found inside a longer word.
		"in the trace":  {later: second, trace: "code=X" + first.Code.String(), want: "the trace has the code of ticket 1"},
		"another code":  {later: dems.Ticket{Number: 1, Code: second.Code}, want: "the one code of ticket 1"},
		"a shared code": {later: dems.Ticket{Number: 2, Code: first.Code}, want: "the one code of ticket 2"},
		"no code":       {later: dems.Ticket{Number: 2}, want: "the one code of ticket 2"},
	} {
		h := newHistory(slog.New(slog.DiscardHandler))
		got := answer{command: dems.Command{Op: dems.GetBookingSchedule}}
		got.reply.Result.Tickets = []dems.Ticket{first, first, test.later}
		h.answered(got)

		err := h.checkCodes(test.trace)
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
