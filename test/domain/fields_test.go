package domain

import (
	"bytes"
	"encoding/json/v2"
	"io"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/test/draw"
)

// An event, an order, an item or a ticket is written and read by hand in several formats, and the compiler does not
// notice a field that one of them leaves out. These tests do. If one fails for a new field, either add the field where
// the message says, or list it as absent there, with the reason.

// absent has the fields that a format deliberately leaves out, each with the reason.
type absent map[string]string

// and returns the fields of both lists.
func (a absent) and(more absent) absent {
	all := maps.Clone(a)
	maps.Copy(all, more)
	return all
}

// format is one way in which a record of type T travels.
type format[T any] struct {
	full   func(testing.TB) T // returns a record in which every field is set
	absent absent

	writer string // where to add a field that write leaves out
	write  func(*T) []byte
	reader string // where to add a field that read leaves out
	read   func([]byte) (any, error)
}

// check clears one field at a time. That has to change both what is written and what is read, unless the field is absent.
func (f format[T]) check(t *testing.T) {
	t.Helper()
	full := f.full(t)
	written := f.write(&full)
	read, err := f.read(written)
	if err != nil {
		t.Fatalf("%s cannot read what %s writes: %v\n%q", f.reader, f.writer, err, written)
	}

	unused := maps.Clone(f.absent)
	for name, value := range draw.Fields(&full) {
		original := reflect.ValueOf(value.Interface())
		value.SetZero()
		writtenWithout := f.write(&full)
		value.Set(original)

		isWritten := !bytes.Equal(writtenWithout, written)
		readWithout, err := f.read(writtenWithout)
		isRead := err != nil || !reflect.DeepEqual(readWithout, read) // an error also shows that the reader knows the field

		reason, isAbsent := f.absent[name]
		delete(unused, name)
		switch {
		case isAbsent && isWritten:
			t.Errorf("%s writes %s, which is listed as absent: %s", f.writer, name, reason)
		case isAbsent:
		case !isWritten:
			t.Errorf("%s leaves out %s", f.writer, name)
		case !isRead:
			t.Errorf("%s leaves out %s", f.reader, name)
		}
	}
	if len(unused) > 0 {
		t.Errorf("the record has no fields %v, which are listed as absent", slices.Sorted(maps.Keys(unused)))
	}
}

// inCodec returns the binary format of a record within a message of type M.
func inCodec[T, M any](
	function string, full func(testing.TB) T, fields func(*cluster.Codec, *M), message func(*T) M,
) format[T] {
	return format[T]{
		full:   full,
		writer: function,
		write:  func(record *T) []byte { return cluster.Append(nil, new(message(record)), fields) },
		reader: "the decoding in " + function,
		read:   func(data []byte) (any, error) { return cluster.Decode(data, "a record", fields) },
	}
}

func TestEveryFieldReachesTheCodec(t *testing.T) {
	inCodec("cluster.viewFields", draw.FullEvent, cluster.ResultFields, withEvent).check(t)
	inCodec("cluster.OrderFields", draw.FullOrder, cluster.ResultFields, withOrder).check(t)
	inCodec("cluster.partyFields", draw.FullParty, cluster.ResultFields, withParty(t)).check(t)
	inCodec("cluster.itemFields", draw.FullItem, cluster.CommandFields, orderOf(t)).check(t)
}

func withEvent(event *dems.EventView) dems.Result { return dems.Result{Event: *event} }
func withOrder(order *dems.Order) dems.Result     { return dems.Result{Order: order} }
func withTicket(ticket *dems.Ticket) dems.Result  { return dems.Result{Tickets: []dems.Ticket{*ticket}} }

// withParty returns a function that returns the result of a booking for a party, which describes the booked seats.
func withParty(t *testing.T) func(*dems.Party) dems.Result {
	booking := draw.Example(t, dems.BookEvent)
	return func(party *dems.Party) dems.Result {
		return dems.Result{Outcome: dems.Booked, Booking: booking.Event, Customer: booking.Customer, Party: *party}
	}
}

// orderOf returns a function that returns a putOrder with one item.
func orderOf(t *testing.T) func(*dems.Item) dems.Command {
	command := draw.Example(t, dems.PutOrder)
	return func(item *dems.Item) dems.Command {
		command.Items = &[]dems.Item{*item}
		return command
	}
}

// cannedResponse is an http.RoundTripper that responds with its own bytes.
type cannedResponse []byte

func (body cannedResponse) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{
		StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}},
		ContentLength: int64(len(body)), Body: io.NopCloser(bytes.NewReader(body)),
	}, nil
}

// inResponse returns the format of a record in the response to op, as the Go client reads it. The tests of
// frontend/rest/internal/api compare the responses that are written by hand with these.
func inResponse[T any](
	t *testing.T, op dems.Op, full func(testing.TB) T, result func(*T) dems.Result, leftOut absent,
) format[T] {
	command := draw.Example(t, op)
	return format[T]{
		full:   full,
		absent: leftOut,
		writer: "Result.Body for " + op.String(),
		write: func(record *T) []byte {
			text, _ := json.Marshal(new(result(record)).Body(op)) // without a required field, there is no text
			return text
		},
		reader: "Client.Do for " + op.String(),
		read: func(text []byte) (any, error) {
			config := client.DefaultConfig()
			config.User = command.By
			config.RoundTripper = cannedResponse(text)
			config.Timeout = time.Minute
			api, err := client.New(config)
			if err != nil {
				t.Fatal(err)
			}
			defer api.Close()

			got, err := api.Do(t.Context(), command)
			if err != nil {
				return nil, err
			}
			return got.ResultBody, nil
		},
	}
}

func TestEveryFieldReachesTheResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the client retries a response that it cannot read, until its timeout
		inResponse(t, dems.GetEvent, draw.FullEvent, withEvent, nil).check(t)
		inResponse(t, dems.GetOrder, draw.FullOrder, withOrder, absent{"Item.Apart": "only requests have it"}).check(t)
		inResponse(t, dems.GetTicket, draw.FullTicket, withTicket, nil).check(t)
		inResponse(t, dems.BookEvent, draw.FullParty, withParty(t), nil).check(t)
	})
}

func TestEveryFieldOfAnItemReachesTheRequest(t *testing.T) {
	order := orderOf(t)
	format[dems.Item]{
		full:   draw.FullItem,
		writer: "Item.appendMembers",
		write: func(item *dems.Item) []byte {
			return new(order(item)).AppendMembers(nil, dems.ParameterSet(0).With(dems.ParamItems))
		},
		reader: "Catalogue.parseItem",
		read: func(member []byte) (any, error) {
			request := draw.ExampleRequest(dems.PutOrder)
			request.Items = string(bytes.TrimPrefix(member, []byte(`,"items":`)))
			return draw.Cities.Parse(request)
		},
	}.check(t)
}

// inFeed returns the format of a record in the change feed, as the Go client reads it.
func inFeed[T any](writer string, full func(testing.TB) T, fact func(*T) cluster.Fact, leftOut absent) format[T] {
	return format[T]{
		full:   full,
		absent: leftOut,
		writer: "the change feed (" + writer + ")",
		write: func(record *T) []byte {
			change, _ := new(fact(record)).Change()
			return change.AppendJSON(nil, nil)
		},
		reader: "client.ParseChange",
		read:   func(text []byte) (any, error) { return client.ParseChange(text) },
	}
}

// notInNestedTickets has the fields that a ticket lacks within an order of the change feed, and in an export.
var notInNestedTickets = absent{
	"Ticket.Code":     "it admits a guest, so only the ticket's own responses have it",
	"Ticket.Event":    "the enclosing object has it",
	"Ticket.Category": "the enclosing object has it",
	"Ticket.By":       "only responses at the door have it",
}

// seatsByCategory has the counts of an event's seats by category.
var seatsByCategory = absent{
	"EventView.ByCategory":   "it follows from the bookings and holds",
	"CategoryView.Name":      "it is part of ByCategory",
	"CategoryView.Booked":    "it is part of ByCategory",
	"CategoryView.Held":      "it is part of ByCategory",
	"CategoryView.Available": "it is part of ByCategory",
	"EventView.Withheld":     "it follows from the seating plan and the blocked seats",
}

func TestEveryFieldReachesTheChangeFeed(t *testing.T) {
	addEvent := draw.Example(t, dems.AddEvent)
	const counted = "a consumer counts it from the other changes"
	inFeed("Fact.Change and Change.members", draw.FullEvent, func(event *dems.EventView) cluster.Fact {
		addEvent.Event = event.Key
		addEvent.Patch = dems.NewPatch(event.Body().Details)
		return cluster.Fact{Command: addEvent, Result: dems.Result{Outcome: dems.Created, Event: *event}}
	}, seatsByCategory.and(absent{
		"EventView.Booked": counted, "EventView.Held": counted, "EventView.Waiting": counted,
		"EventView.CheckedIn": counted, "EventView.Outside": counted,
	})).check(t)

	putOrder := draw.Example(t, dems.PutOrder)
	inFeed("Order.appendJSON", draw.FullOrder, func(order *dems.Order) cluster.Fact {
		return cluster.Fact{Command: putOrder, Result: dems.Result{Outcome: dems.Held}, Orders: []dems.Order{*order}}
	}, notInNestedTickets).check(t)

	cancelTicket := draw.Example(t, dems.CancelTicket)
	inFeed("Fact.Change and Change.members", draw.FullTicket, func(ticket *dems.Ticket) cluster.Fact {
		return cluster.Fact{Command: cancelTicket, Result: withTicket(ticket)}
	}, absent{
		"Ticket.Code":    notInNestedTickets["Ticket.Code"],
		"Ticket.By":      "the change of a check-in has its own user",
		"Ticket.Outside": "it follows from the changes checkIn and checkOut",
	}).check(t)

	bookEvent := draw.Example(t, dems.BookEvent)
	booked := withParty(t)
	inFeed("Change.parameters and Change.members", draw.FullParty, func(party *dems.Party) cluster.Fact {
		return cluster.Fact{Command: bookEvent, Result: booked(party)}
	}, absent{}).check(t)

	inFeed("Party.appendMembers", draw.FullParty, func(party *dems.Party) cluster.Fact {
		effect := dems.SeatEffect{
			Customer: bookEvent.Customer, Event: bookEvent.Event, Outcome: dems.Released, Reason: dems.ReasonOrder, Party: *party,
		}
		return cluster.Fact{Command: bookEvent, Result: booked(&dems.Party{}), Effects: []dems.SeatEffect{effect}}
	}, nil).check(t)
}

// inExport returns the format of a record in a line of an export, as the Go client reads it.
func inExport[T any](full func(testing.TB) T, line func(*T) dems.ExportLine, leftOut absent) format[T] {
	return format[T]{
		full:   full,
		absent: leftOut,
		writer: "the export (ExportLine.AppendJSON)",
		write:  func(record *T) []byte { return new(line(record)).AppendJSON(nil) },
		reader: "client.ParseExportLine",
		read:   func(text []byte) (any, error) { return client.ParseExportLine(text) },
	}
}

// TestEveryFieldReachesTheExport checks the text of the lines. An export has no line for an order or an item, so
// TestEveryFieldOfTheStateIsSavedAndExported checks that the state machine copies their fields into the other lines.
func TestEveryFieldReachesTheExport(t *testing.T) {
	inExport(draw.FullEvent, func(event *dems.EventView) dems.ExportLine {
		return dems.ExportLine{Kind: dems.ExportEvent, Event: *event}
	}, seatsByCategory).check(t)

	example := draw.Example(t, dems.BookEvent)
	booking := func() dems.ExportLine {
		return dems.ExportLine{Kind: dems.ExportBooking, Event: dems.EventView{Key: example.Event}, Customer: example.Customer}
	}
	inExport(draw.FullTicket, func(ticket *dems.Ticket) dems.ExportLine {
		line := booking()
		line.Tickets = &[]dems.Ticket{*ticket}
		return line
	}, notInNestedTickets).check(t)

	inExport(draw.FullParty, func(party *dems.Party) dems.ExportLine {
		line := booking()
		line.Party = *party
		return line
	}, nil).check(t)
}
