package client_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"dems"
	"dems/client"
	"dems/frontend/rest"
	"dems/test/cutproxy"
	"dems/test/testcluster"
)

// withNodes runs a test with a manager's clients of two front ends of three real nodes, in the time of a bubble.
func withNodes(t *testing.T, test func(t *testing.T, first, second *client.Client, logs string)) {
	synctest.Test(t, func(t *testing.T) {
		nodes, logs := testcluster.Start(t, testcluster.Config{}), t.TempDir()
		manager, _ := dems.ParseUserID("TORM0001")
		connect := func(name string) *client.Client {
			return sure(client.New(client.Config{
				Endpoints: []string{"http://127.0.0.1"}, User: manager, UserLog: sure(client.OpenUserLog(logs))(t),
				RoundTripper: &cutproxy.Proxy{FrontEnd: rest.NewHandler(nodes.Core(name), rest.Config{})},
			}))(t)
		}

		test(t, connect("fe1"), connect("fe2"), logs)
		nodes.WaitEqual()
	})
}

// sure returns a function that returns a value, and fails the test after an error.
func sure[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

// expectAllKnown reads the changes and the export. The client must hold all of each line, so it writes the same again.
func expectAllKnown(t *testing.T, api *client.Client) (all []byte) {
	t.Helper()
	for page, err := range api.ChangePages(t.Context(), client.ChangesQuery{}) {
		for i, line := range sure(page, err)(t).Lines {
			if again := page.Changes[i].AppendJSON(nil, nil); !bytes.Equal(again, line) || page.Unknown[i] != nil {
				t.Errorf("%.900s is read as\n%.900s", line, again)
			}
			all = append(all, line...)
		}
	}

	sure(api.ExportLines(t.Context(), func(line client.ExportedLine) error {
		if again := line.AppendJSON(nil); !bytes.Equal(again, line.JSON) || line.Unknown != nil {
			t.Errorf("%.900s is read as\n%.900s", line.JSON, again)
		}
		all = append(all, line.JSON...)
		return nil
	}))(t)
	return all
}

// largestHall returns a plan of nearly 1 MiB, its 100 places with the longest names, and nearly 48 KiB of others.
func largestHall() (plan dems.Plan, picked, blocked dems.PlaceList) {
	wide := strings.Repeat("🎭", 32)
	var labels, longest, shortest []string
	for i := range 8000 {
		labels = append(labels, wide[4:]+string(rune(0x20000+i)))
		longest = append(longest, wide+"/"+wide+"/"+labels[i])
		shortest = append(shortest, fmt.Sprint("//", i+1))
	}

	plan = dems.Plan{ID: "TOR:arena", Rows: []dems.PlanRow{
		{Section: wide, Row: wide, Places: strings.Join(labels, ",")}, {Places: "1-92000"},
	}}
	return plan, dems.NewPlaceList(longest[:dems.MaxSeats]...), dems.NewPlaceList(shortest[:7150]...)
}

func TestLargestPlanPassesEveryLayerInBulk(t *testing.T) {
	withNodes(t, func(t *testing.T, first, second *client.Client, _ string) {
		ctx, event := t.Context(), eventKey(t, dems.Seminar, "TORM100531")
		customer, _ := dems.ParseUserID("TORC:ann")
		plan, picked, blocked := largestHall()
		patch := dems.NewPatch(dems.Details{Plan: plan.ID, Blocked: blocked, SeatsPerCustomer: dems.MaxSeats})

		for answer, err := range first.Batch(ctx, slices.Values([]dems.Command{
			{Op: dems.AddEvent, Event: event, Capacity: 1},
			{Op: dems.PutPlan, Plan: &plan},
			{Op: dems.AddEvent, Event: event, Patch: patch, CapacityFollows: true},
		})) {
			sure(answer, err)(t)
			sure(answer.Result())(t)
		}
		put := dems.Command{
			Op: dems.PutOrder, Key: "k", Customer: customer, Party: dems.Party{OrderID: "a"},
			Items: &[]dems.Item{{Event: event, Seats: dems.MaxSeats, Places: picked}},
		}
		for _, api := range []*client.Client{first, second} { // the second answer is replayed
			check(t, nil, true, sure(api.Do(ctx, put))(t).Order.Items[0].Places == picked)
		}
		check(t, nil, true, bytes.Contains(sure(first.CityLog(ctx, customer.City, 0))(t).Body, []byte(`"//7150"]`)))

		// Each change of a plan shows at once, however soon it follows the last.
		for range 2 {
			sure(first.PutPlan(ctx, dems.Plan{ID: "TOR:studio", Rows: []dems.PlanRow{{Places: "1"}}}))(t)
			check(t, nil, 2, len(sure(second.Plans(ctx))(t).Plans))
			sure(first.RemovePlan(ctx, "TOR:studio"))(t)
			check(t, nil, 1, len(sure(second.Plans(ctx))(t).Plans))
		}

		check(t, nil, true, slices.Equal(plan.Rows, sure(second.GetPlan(ctx, plan.ID))(t).Plan.Rows))
		check(t, nil, dems.MaxPlaces, len(sure(second.ExpandPlan(ctx, plan.ID))(t).Places))
		state := sure(second.Places(ctx, event))(t).State
		check(t, nil, []int{dems.MaxPlaces, picked.Len(), blocked.Len()},
			[]int{len(state), strings.Count(state, "x"), strings.Count(state, "#")})
		check(t, nil, 2, bytes.Count(expectAllKnown(t, second), []byte(plan.Rows[0].Places)))
	})
}

func TestNewEventHasItsMapAtOnce(t *testing.T) {
	withNodes(t, func(t *testing.T, first, second *client.Client, _ string) {
		ctx, patch := t.Context(), dems.NewPatch(dems.Details{Plan: "TOR:main"})
		sure(first.PutPlan(ctx, dems.Plan{ID: "TOR:main", Rows: []dems.PlanRow{{Places: "1-4"}}}))(t)

		for _, id := range []string{"TORM100531", "TORA100531", "TORE100531"} {
			event := eventKey(t, dems.Seminar, id)
			sure(first.PutEvent(ctx, event, 0, patch, dems.Precondition{}))(t)
			check(t, nil, "....", sure(second.Places(ctx, event))(t).State)
		}
	})
}

func TestLifeOfATicket(t *testing.T) {
	withNodes(t, func(t *testing.T, api, _ *client.Client, logs string) {
		ctx, event, later := t.Context(), eventKey(t, dems.Seminar, "TORM100531"), eventKey(t, dems.Seminar, "TORA100531")
		ann, _ := dems.ParseUserID("TORC:ann")
		bob, _ := dems.ParseUserID("TORC:bob")
		refusal := func(_ *client.Result, err error) *client.Error {
			t.Helper()
			refused, ok := errors.AsType[*client.Error](err)
			if !ok {
				t.Fatalf("got %v, want a refusal", err)
			}
			return refused
		}

		sure(api.PutPlan(ctx, dems.Plan{ID: "TOR:main", Name: "Hall", Rows: []dems.PlanRow{{Places: "1-4"}}}))(t)
		patch := dems.NewPatch(dems.Details{Plan: "TOR:main", SeatsPerCustomer: 2})
		sure(api.PutEvent(ctx, event, 0, patch, dems.Precondition{}))(t)
		sure(api.PutEvent(ctx, later, 1, patch, dems.Precondition{}))(t)

		items := []dems.Item{{Event: event, Places: "//1,//2"}}
		booked := sure(api.PutOrderIf(ctx, ann, "a", items, 0, dems.Precondition{Absent: true}))(t).Order
		check(t, nil, items[0].Places, refusal(api.BookSeats(ctx, bob, items[0])).Places)

		replaced := sure(api.ReplaceTicket(ctx, booked.Items[0].Tickets[0].Number))(t).Ticket
		check(t, nil, dems.InvalidUserID, refusal(api.TransferTicket(ctx, replaced.Number, dems.UserID{}, "")).Code)
		given := sure(api.TransferTicket(ctx, replaced.Number, bob, "gift"))(t).Ticket
		check(t, nil, true, *given == *sure(api.GetTicket(ctx, given.Number))(t).Ticket)
		check(t, nil, dems.PreconditionFailed,
			refusal(api.CancelOrderIf(ctx, ann, "a", dems.Precondition{Revision: booked.Revision})).Code)

		code := given.Code.String()
		check(t, nil, event, refusal(api.CheckIn(ctx, later, code)).Event)
		sure(api.CheckInByNumber(ctx, event, given.Number))(t)
		sure(api.CheckOut(ctx, event, code))(t)
		check(t, nil, true, sure(api.CheckIn(ctx, event, code))(t).Again)
		check(t, nil, uint32(1), *sure(api.CheckOutAll(ctx, event))(t).Count)
		check(t, nil, dems.NotInside, refusal(api.CheckOutByNumber(ctx, event, given.Number)).Code)

		kept := expectAllKnown(t, api)
		check(t, nil, dems.Cause("event_full"), sure(api.RemoveEventTo(ctx, event, later))(t).Affected[1].Cause)
		kept = slices.Concat(kept, expectAllKnown(t, api), sure(api.CityLog(ctx, ann.City, 0))(t).Body,
			sure(os.ReadFile(filepath.Join(logs, "TORM0001.log")))(t))
		for _, secret := range []string{code, replaced.Code.String()} {
			check(t, nil, false, bytes.Contains(kept, []byte(secret)))
		}
	})
}
