package domain

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/frontend"
	"dems/test/draw"
	"dems/test/fakecluster"
)

// TestEveryFieldOfTheStateIsSavedAndExported follows each field of an event, an order, an item and a ticket through the
// state machine: from a request into the state, through a snapshot, and into the export.
func TestEveryFieldOfTheStateIsSavedAndExported(t *testing.T) {
	notInState := absent{
		"Item.Apart":             "only requests have it",
		"OrderItem.FormerPlaces": "only the response to the move has it",
		"Ticket.By":              "only responses at the door have it",
	}
	notExported := seatsByCategory.and(absent{
		"Ticket.Code":       notInNestedTickets["Ticket.Code"],
		"Order.State":       "it is the kind of the line",
		"Order.Items":       "each item is a line",
		"OrderItem.Tickets": "the fields of the tickets are checked one by one",
	})
	// The export has every other field in the same record, or under the same name in ExportLine or its Party.
	exportedAs := map[string]string{"Order.ID": "Party.OrderID", "Item.Event": "EventView.Key", "Ticket.Event": "EventView.Key"}

	state, reads := sellEverything(t)
	stored := readValues(t, state, reads)
	if err := state.Restart(); err != nil { // takes a snapshot, and restores it
		t.Fatalf("the snapshot cannot be restored: %v", err)
	}
	restored := readValues(t, state, reads)
	exported := exportValues(t, state)

	all := fieldValues{}
	all.add(new(draw.FullEvent(t)))
	all.add(new(draw.FullOrder(t)))
	for _, name := range slices.Sorted(maps.Keys(all)) {
		_, field, _ := strings.Cut(name, ".")
		inExport := slices.Concat(exported[name], exported[exportedAs[name]], exported["ExportLine."+field], exported["Party."+field])
		isLacking := func(value string) bool { return !slices.Contains(inExport, value) }

		switch {
		case notInState[name] != "":
			if len(stored[name]) > 0 {
				t.Errorf("a read returns %s, which is listed as absent: %s", name, notInState[name])
			}
		case len(stored[name]) == 0:
			t.Errorf("no read returns %s: set it in sellEverything, and have the state machine keep it", name)
		case !slices.Equal(restored[name], stored[name]):
			t.Errorf("a snapshot changes %s from %v to %v", name, stored[name], restored[name])
		case notExported[name] == "" && slices.ContainsFunc(stored[name], isLacking):
			t.Errorf("the export has %v for %s, and the state %v", inExport, name, stored[name])
		}
	}
}

// sellEverything returns a state in which every field is set in some record, and the reads that return those records.
func sellEverything(t *testing.T) (state *fakecluster.Cluster, reads []dems.Command) {
	state, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}

	example := draw.Example(t, dems.BookEvent)
	now := time.Date(2031, 5, 1, 12, 0, 0, 0, time.UTC)
	do := func(command dems.Command) dems.Result {
		t.Helper()
		command.By = example.By
		command.Time = now
		reply, err := state.Do(t.Context(), command)
		if err != nil || reply.Result.Code != dems.OK {
			t.Fatalf("%s: %s, %v", command.Op, reply.Result.Code, err)
		}
		return reply.Result
	}
	customer := func(number uint16) dems.UserID {
		return dems.UserID{City: example.By.City, Role: dems.Customer, Number: number}
	}

	// The details come from their table, so a new one is set automatically.
	full := draw.FullEvent(t)
	event := dems.KeyOf("seminar", full.Key.ID)
	details := *full.Details
	// These have to fit each other and now, so that the event is on sale.
	details.Date = dems.Date{Year: 31, Month: 5, Day: 10}
	details.EndDate = dems.Date{Year: 31, Month: 5, Day: 11}
	details.Opens = now.Add(-time.Hour)
	details.Closes = now.Add(time.Hour)
	details.SeatsPerCustomer = 4 // enough for each order below
	details.Categories = ""      // they come from the seating plan
	details.Blocked = "Stalls/A/6"
	details.TicketTypes = dems.NewTicketTypes("Adult", "Child")

	rows := []dems.PlanRow{{Section: "Stalls", Row: "A", Category: "stalls", Places: "1-6"}}
	do(dems.Command{Op: dems.PutPlan, Plan: &dems.Plan{ID: details.Plan, Rows: rows}})
	do(dems.Command{Op: dems.AddEvent, Event: event, CapacityFollows: true, Patch: dems.NewPatch(details)})

	item := draw.FullItem(t)
	item.Event = event
	item.Category = "stalls"
	booked := dems.Command{Op: dems.PutOrder, Customer: customer(1), Items: &[]dems.Item{item}}
	booked.OrderID = "booked"
	ticket := dems.Party{Ticket: do(booked).Order.Items[0].Tickets[0].Number}
	// A check-in and a check-out set the ticket's CheckedIn and Outside.
	do(dems.Command{Op: dems.CheckIn, Event: event, Party: ticket})
	do(dems.Command{Op: dems.CheckOut, Event: event, Party: ticket})

	// Two seats are booked, two are now held, and one of the six is blocked. So a party of two has to wait.
	item.Places = "Stalls/A/2,Stalls/A/4"
	held := dems.Command{Op: dems.PutOrder, Customer: customer(2), Items: &[]dems.Item{item}, Seconds: 60}
	held.OrderID = "held"
	do(held)
	do(dems.Command{Op: dems.JoinWaitlist, Event: event, Customer: customer(3), Party: dems.Party{Seats: 2, Category: "stalls"}})

	reads = []dems.Command{
		{Op: dems.GetEvent, Event: event},
		{Op: dems.GetOrder, Customer: booked.Customer, Party: dems.Party{OrderID: booked.OrderID}},
		{Op: dems.GetOrder, Customer: held.Customer, Party: dems.Party{OrderID: held.OrderID}},
		{Op: dems.GetTicket, Party: ticket},
		{Op: dems.GetBooking, Customer: booked.Customer, Event: event},
	}
	for i := range reads {
		reads[i].By = example.By
	}
	return state, reads
}

// fieldValues has the values of fields by their names, as text. It leaves out zero values.
type fieldValues map[string][]string

func (v fieldValues) add(record any) {
	for name, value := range draw.Fields(record) {
		if !value.IsZero() {
			v[name] = append(v[name], fmt.Sprint(reflect.Indirect(value)))
		}
	}
}

func readValues(t *testing.T, state *fakecluster.Cluster, reads []dems.Command) fieldValues {
	values := fieldValues{}
	for _, read := range reads {
		reply, err := state.Read(t.Context(), read)
		if err != nil || reply.Result.Code != dems.OK {
			t.Fatalf("%s: %s, %v", read.Op, reply.Result.Code, err)
		}
		values.add(&reply.Result)
	}
	return values
}

// exportValues returns the values in an export, as the Go client reads them.
func exportValues(t *testing.T, state *fakecluster.Cluster) fieldValues {
	var export bytes.Buffer
	if err := state.Export(t.Context(), dems.City{}, func(frontend.Export) (io.Writer, error) { return &export, nil }); err != nil {
		t.Fatal(err)
	}

	values := fieldValues{}
	for text := range bytes.Lines(export.Bytes()) {
		line, err := client.ParseExportLine(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		values.add(&line)
	}
	return values
}
