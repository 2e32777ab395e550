//go:build linux

package faults

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
)

// rivals is how many requests want the same thing at once.
const rivals = 8

// noHold, as the duration of a hold, books an order immediately.
const noHold = 0

// contest is a request that only one of some rivals can win.
type contest struct {
	name    string
	refusal dems.Code // what the losers get
	try     func(api *client.Client, rival dems.UserID) (*client.Result, error)
}

// TestOneRivalWinsWhileTheLeaderDies has rivals at two front ends transfer one ticket, scan one guest who returns,
// pick one place, reseat to one place, and take over one cart, in several rounds.
// The leader is killed at the first answer of the middle round.
func TestOneRivalWinsWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	const rounds = 5
	c := harness.StartProcesses(t, 3, harness.DefaultElectionTimeout)
	second := c.AddFrontEnd("fe2")
	second.WaitHealthy(harness.ReadyDeadline)

	frontEnds := []*client.Client{connectManager(t, &c.Cluster), connectManager(t, second)}
	api, event := frontEnds[0], addSeatedEvent(t, frontEnds[0])

	for round := range rounds {
		contests, leader := append(prepareContests(t, api, event, round), prepareMoves(t, api, event, round)...), ""
		if round == rounds/2 {
			leader = c.LeaderNow()
		}

		var running sync.WaitGroup
		answered := make(chan struct{}, len(contests)*rivals)
		for _, k := range contests {
			running.Go(func() { k.run(t, frontEnds, answered) })
		}
		if leader != "" {
			<-answered
			c.Kill(leader)
		}
		running.Wait()
	}

	found, err := frontEnds[1].GetEvent(t.Context(), event)
	harness.MustSucceed(t, err)

	// Each round books the two tickets of prepareContests, the picked seat, the cart, and a ticket for each rival to reseat.
	// It leaves one guest inside.
	const bookedPerRound = 2 + 1 + 1 + rivals
	if found.Event.Booked != bookedPerRound*rounds || found.Event.Inside != rounds {
		t.Errorf("after %d rounds the event is %s", rounds, found.Body)
	}
}

func connectManager(t *testing.T, c *harness.Cluster) *client.Client {
	manager, _ := dems.ParseUserID("TORM0001")
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, User: manager, Token: c.Tokens(), Timeout: time.Minute})
	harness.MustSucceed(t, err)
	t.Cleanup(func() { api.Close() })
	return api
}

// addSeatedEvent adds an event whose best seats are in row A. So row B stays free for the rivals, who request its seats
// by number, as in "/B/7".
func addSeatedEvent(t *testing.T, api *client.Client) dems.EventKey {
	plan := dems.Plan{ID: "TOR:main", Rows: []dems.PlanRow{{Row: "A", Places: "1-99"}, {Row: "B", Places: "0-49"}}}
	_, err := api.PutPlan(t.Context(), plan)
	harness.MustSucceed(t, err)

	id, _ := dems.ParseEventID("TORM100531")
	event, patch := dems.KeyOf("seminar", id), dems.NewPatch(dems.Details{Plan: plan.ID, SeatsPerCustomer: dems.MaxSeats})
	const capacityOfPlan = 0
	_, err = api.PutEvent(t.Context(), event, capacityOfPlan, patch, dems.Precondition{})
	harness.MustSucceed(t, err)
	return event
}

// prepareContests books two tickets, and lets the guest of the second step out.
func prepareContests(t *testing.T, api *client.Client, event dems.EventKey, round int) []contest {
	ctx, order := t.Context(), fmt.Sprint("round-", round)
	owner, _ := dems.ParseUserID("TORC:owner")
	booked, err := api.PutOrder(ctx, owner, order, []dems.Item{{Event: event, Seats: 2}}, noHold)
	harness.MustSucceed(t, err)

	tickets := booked.Order.Items[0].Tickets
	_, err = api.CheckIn(ctx, event, tickets[1].Code.String())
	harness.MustSucceed(t, err)
	_, err = api.CheckOut(ctx, event, tickets[1].Code.String())
	harness.MustSucceed(t, err)

	pick := []dems.Item{{Event: event, Places: dems.NewPlaceList(fmt.Sprint("/B/", round))}}
	return []contest{
		{"transfers of " + order, dems.UnknownTicket, func(api *client.Client, rival dems.UserID) (*client.Result, error) {
			return api.TransferTicket(ctx, tickets[0].Number, rival, "")
		}},
		{"scans of " + order, dems.AlreadyCheckedIn, func(api *client.Client, rival dems.UserID) (*client.Result, error) {
			rival.Role = dems.Door
			return api.As(rival).CheckIn(ctx, event, tickets[1].Code.String())
		}},
		{"picks of " + order, dems.PlaceTaken, func(api *client.Client, rival dems.UserID) (*client.Result, error) {
			return api.As(rival).PutOrder(ctx, rival, order, pick, noHold)
		}},
	}
}

// prepareMoves books a ticket for each rival, and holds a cart.
func prepareMoves(t *testing.T, api *client.Client, event dems.EventKey, round int) []contest {
	ctx, order := t.Context(), fmt.Sprint("moves-", round)
	owner, _ := dems.ParseUserID("TORC:owner")
	booked, err := api.PutOrder(ctx, owner, order, []dems.Item{{Event: event, Seats: rivals}}, noHold)
	harness.MustSucceed(t, err)

	tickets := make(chan uint64, rivals)
	for _, ticket := range booked.Order.Items[0].Tickets {
		tickets <- ticket.Number
	}

	cart, seat := dems.OrderKey{Customer: owner, ID: "cart"}, []dems.Item{{Event: event, Seats: 1}}
	_, err = api.PutOrder(ctx, owner, cart.ID, seat, dems.MaxHoldSeconds)
	harness.MustSucceed(t, err)

	return []contest{
		{"reseatings of " + order, dems.PlaceTaken, func(api *client.Client, _ dems.UserID) (*client.Result, error) {
			return api.ReseatTicket(ctx, <-tickets, fmt.Sprint("/B/", 49-round)) // from the end of the row; the picks start at 0
		}},
		{"takeovers of " + order, dems.OrderNotFound, func(api *client.Client, rival dems.UserID) (*client.Result, error) {
			return api.PutOrderFrom(ctx, rival, order, seat, noHold, cart)
		}},
	}
}

// run lets all rivals try at once, and signals each answer.
func (k contest) run(t *testing.T, frontEnds []*client.Client, answered chan<- struct{}) {
	codes := make(chan dems.Code)
	for i := range rivals {
		go func() {
			rival, _ := dems.ParseUserID(fmt.Sprint("TORC:rival-", i))
			_, err := k.try(frontEnds[i%len(frontEnds)], rival)
			codes <- dems.CodeOf(err)
		}()
	}

	counts := map[dems.Code]int{}
	for range rivals {
		counts[<-codes]++
		answered <- struct{}{}
	}
	if counts[dems.OK] != 1 || counts[k.refusal] != rivals-1 {
		t.Errorf("the %s end with %v", k.name, counts)
	}
}
