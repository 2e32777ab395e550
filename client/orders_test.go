package client_test

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"dems"
	"dems/client"
	"dems/test/draw"
)

func TestRequestsOfOrders(t *testing.T) {
	const code, seats = "AEBAGBAFAYDQQCIKBMGA2DQPCA", `"eventID":"TOR:gala","eventType":"play","seats":2,"category":"a"}`

	api, last := recording(t, "{}")
	ctx, customer, gala := t.Context(), userID(t, "TORC:1"), ownKey(t, "play/TOR:gala")
	item := dems.Item{Event: gala, Seats: 2, Category: "a"}
	sent := func(_ any, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return strings.Replace(*last, "/v1/customers/TORC:1", "~", 1)
	}

	for _, request := range [][2]string{
		{
			sent(api.PutOrder(ctx, customer, "a|B", []dems.Item{item}, 60)),
			`PUT ~/orders/a%7CB {"items":[{"eventType":"play","eventID":"TOR:gala","seats":2,"category":"a"}],"holdSeconds":60}`,
		},
		{sent(api.GetOrder(ctx, customer, "o")), "GET ~/orders/o"},
		{sent(api.CancelOrder(ctx, customer, "o")), "DELETE ~/orders/o"},
		{sent(api.ReleaseOrder(ctx, customer, "o")), "DELETE ~/orders/o?state=held"},
		{sent(api.BookSeats(ctx, customer, item)), "POST ~/bookings {" + seats},
		{sent(api.HoldSeats(ctx, customer, item, 0)), "POST ~/holds {" + seats},
		{sent(api.WaitForSeats(ctx, customer, item)), "POST ~/waits {" + seats},
		{
			sent(api.SwapSeats(ctx, customer, gala, ownKey(t, "play/TOR:old"), "a")),
			`POST ~/swaps {"newEventID":"TOR:gala","newEventType":"play","oldEventID":"TOR:old","oldEventType":"play","category":"a"}`,
		},
		{sent(api.ListHolds(ctx, gala, 3, 5)), "GET /v1/events/play/TOR:gala/bookings?limit=5&after=3&state=held"},
		{sent(api.CancelTicket(ctx, 812)), "DELETE /v1/tickets/812"},
		{sent(api.CancelTicketOf(ctx, dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer, Number: 7}, 812)),
			"DELETE /v1/tickets/812?customerID=TORC0007"},
		{sent(api.CheckIn(ctx, gala, strings.ToLower(code))), `POST /v1/events/play/TOR:gala/check-ins {"code":"` + code + `"}`},
		{sent(api.UndoCheckIn(ctx, gala, 812)), "DELETE /v1/events/play/TOR:gala/check-ins/812"},
	} {
		check(t, nil, request[1], request[0])
	}
}

func TestMalformedOrdersAreExplained(t *testing.T) {
	api, last := recording(t, "{}")
	gala := ownKey(t, "play/TOR:gala")
	good := dems.Item{Event: gala, Seats: 60}
	put := func(id string, seconds uint32, items ...dems.Item) error {
		_, err := api.PutOrder(t.Context(), userID(t, "TORC:1"), id, items, seconds)
		return err
	}

	const wrongList = `at most 100 seats in total, such as [{"eventType":"seminar","eventID":"TORM100519","seats":2,"category":"stalls"}].`
	for _, test := range []struct {
		err  error
		want string
	}{
		{put("..", 0, good), "must not consist only of dots."},
		{put("o", dems.MaxShopHoldSeconds+1, good), "1209600 for shops and managers. To book the order, omit it."},
		{put("o", 0), wrongList},
		{put("o", 0, good, dems.Item{Event: gala, Seats: 41, Category: "a"}), wrongList},
		{put("o", 0, good, good), "category can appear only once. (items[1])"},
		{put("o", 0, good, dems.Item{Event: gala, Category: "a"}), "from 1 to 100. (items[1])"},
		{put("o", 0, dems.Item{Event: gala, Seats: 1, Category: `"`}), "a-z 0-9 . _ - (items[0])"},
		{put("o", 0, good, dems.Item{Seats: 1}), dems.InvalidEventID.Advice() + " (items[1])"},
	} {
		if test.err == nil || !strings.HasSuffix(test.err.Error(), test.want) {
			t.Errorf("got %v, want …%s", test.err, test.want)
		}
	}
	check(t, nil, "", *last)
}

// TestFromOrderToDoor also holds that no code is in a user log or in the text of an error.
func TestFromOrderToDoor(t *testing.T) {
	folder, must, ctx := t.TempDir(), succeeding(t), t.Context()
	s, event := startWithEvent(t, withLog(t, folder))
	customer, door, shop := userID(t, "TORC:1"), s.As(userID(t, "TORD:gate")), s.As(userID(t, "TORS:shop"))
	must(s.PutEvent(ctx, event, 9, dems.NewPatch(dems.Details{SeatsPerCustomer: 9, Categories: "box=1,code=5"}),
		dems.Precondition{}))

	items := []dems.Item{{Event: event, Seats: 2, Category: "code"}, {Event: event, Seats: 2, Category: "box"}}
	_, err := shop.PutOrder(ctx, customer, "a|1", items, 0)
	wantError(t, err, dems.EventFull)
	full, _ := errors.AsType[*client.Error](err)
	check(t, nil, new(1), full.Item)

	check(t, nil, dems.Held, must(shop.PutOrder(ctx, customer, "a|1", items[:1], 60)).Order.State)
	check(t, nil, 2, len(must(s.ListHolds(ctx, event, 0, 0)).Bookings))
	tickets := must(shop.PutOrder(ctx, customer, "a|1", items[:1], 0)).Order.Items[0].Tickets
	_, err = shop.ReleaseOrder(ctx, customer, "a|1")
	wantError(t, err, dems.AlreadyBooked)

	admitted := must(door.CheckIn(ctx, event, tickets[0].Code.String())).Ticket
	_, err = door.CheckIn(ctx, event, tickets[0].Code.String())
	wantError(t, err, dems.AlreadyCheckedIn)
	again, _ := errors.AsType[*client.Error](err)
	check(t, nil, []any{tickets[0].Number, admitted.CheckedIn, door.User()}, []any{again.Ticket, again.CheckedIn, again.By})

	must(shop.GetOrder(ctx, customer, "a|1"))
	must(shop.GetBooking(ctx, customer, event))
	must(shop.GetBookingSchedule(ctx, customer))
	must(shop.GetEvent(ctx, event))
	scan := dems.Command{Op: dems.CheckIn, Event: event, Code: tickets[1].Code}
	for answer, err := range door.Batch(ctx, slices.Values([]dems.Command{scan})) {
		check(t, err, tickets[1].Number, must(answer.Result()).Ticket.Number)
	}

	logged := again.Error()
	files, _ := filepath.Glob(filepath.Join(folder, "*.log"))
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		logged += string(text)
	}
	for _, ticket := range tickets {
		check(t, nil, false, strings.Contains(logged, ticket.Code.String()))
	}
	for _, kept := range []string{`"tickets":[{"ticket":1}`, `"category":"code"`, `"code":5`, `"code":{"booked":2`} {
		if !strings.Contains(logged, kept) {
			t.Errorf("%s is not in\n%s", kept, logged)
		}
	}
}

// shownOrder draws an order as changes have it.
func shownOrder(t *rapid.T) dems.Order {
	order := draw.Order(t)
	for i := range order.Items[0].Tickets {
		order.Items[0].Tickets[i].Code, order.Items[0].Tickets[i].CheckedIn = dems.TicketCode{}, draw.Time(t)
	}
	return order
}

func TestChangesOfOrdersAreReadBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		customer, event, party := draw.User(t, dems.Customer), draw.Event(t), draw.Party(t)
		regrouped := []dems.Regrouped{{Customer: customer, Party: party}}
		party.TicketTypes = "" // the change itself has the type of one ticket at most
		ticket := party
		ticket.Places, ticket.Apart = `"Süd"/A/7`, false
		ofOrder := dems.Party{OrderID: draw.OrderID(t)}
		orders := rapid.SliceOfN(rapid.Custom(shownOrder), 1, 3).Draw(t, "orders")

		for _, change := range []dems.Change{
			{Command: dems.Command{Op: dems.PutOrder, Party: ofOrder, Items: new(draw.Items(t)), Seconds: 60}, Orders: orders},
			{Command: dems.Command{Op: dems.CancelOrder, Party: ofOrder, OnlyHeld: true}, Dropped: draw.Items(t)},
			{Command: dems.Command{Op: dems.CheckIn, Event: event, Party: ticket}, CheckedIn: draw.Time(t), Again: true},
			{Command: dems.Command{Op: dems.CheckOut, Event: event, All: true}, Inside: 3},
			{Command: dems.Command{Event: event}, Timed: dems.OpenSales},
			{Command: dems.Command{Op: dems.CancelTicket, Event: event, Party: ticket}, Orders: orders, TicketType: draw.TicketType(t)},
			{Command: dems.Command{Op: dems.AddEvent, Event: event, Capacity: 9}, Orders: orders, Regrouped: regrouped},
			{Command: dems.Command{Op: dems.HoldSeat, Event: event, Party: party, Seconds: 60}},
			{
				Command: dems.Command{Event: event, Party: party}, Timed: dems.ExpireHold, Orders: orders,
				Effects: []dems.SeatEffect{
					{Customer: customer, Event: event, Outcome: dems.Released, Reason: dems.ReasonOrder, Party: party},
				},
			},
		} {
			change.ID, change.Time = dems.Position{Index: 1}, draw.Time(t)
			if change.Op != dems.AddEvent {
				change.Customer = customer
			}
			text := change.AppendJSON(nil, nil)

			again, unknown, err := client.ReadChange(text)
			if err != nil || unknown != nil || !reflect.DeepEqual(again, change) {
				t.Fatalf("%s is read as %+v, %v, %v", text, again, unknown, err)
			}
		}
	})
}

func TestExportedTicketsAreReadBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		line := dems.ExportLine{
			Kind: dems.ExportBooking, Event: dems.EventView{Key: draw.Event(t)}, Customer: draw.User(t, dems.Customer),
			Party: draw.Party(t), Tickets: &[]dems.Ticket{{Number: 1}, {Number: 2, CheckedIn: draw.Time(t)}},
		}

		again, err := client.ReadExportLine(line.AppendJSON(nil))
		if err != nil || again.Unknown != nil || !reflect.DeepEqual(again.ExportLine, line) {
			t.Fatalf("%s is read as %+v, %v", line.AppendJSON(nil), again, err)
		}
	})
}
