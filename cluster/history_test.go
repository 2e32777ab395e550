package cluster_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/draw"

	"pgregory.net/rapid"
)

// drawFact draws a fact whose result repeats some parts of its command.
func drawFact(t *rapid.T) cluster.Fact {
	index, place := rapid.Uint64().Draw(t, "index"), rapid.Uint32Range(0, 5000).Draw(t, "place")
	mutations := rapid.Custom(draw.Command).Filter(func(c dems.Command) bool { return c.Op.Mutates() })
	f := cluster.Fact{
		ID:      dems.Position{Index: index, Offset: place},
		Command: mutations.Draw(t, "command"),
		Result:  draw.Result(t),
		Effects: draw.List(t, "effects", draw.SeatEffect),
	}
	f.Result.Sequence, f.Result.Replayed, f.Result.Released = f.ID.Index, false, nil
	f.Result.Order, f.Command.Code = nil, dems.TicketCode{}
	if f.Orders = draw.List(t, "orders", draw.Order); f.Orders != nil {
		f.Dropped = draw.Maybe(t, "dropped", draw.Items)
	}

	if rapid.Bool().Draw(t, "repeats") {
		f.Result.Booking, f.Result.Old, f.Result.Customer = f.Command.Event, f.Command.OldEvent, f.Command.Customer
	}
	if f.Command.Op == dems.RemoveEvent {
		for i := range f.Effects[:len(f.Effects)/2] {
			f.Effects[i].Reason = dems.ReasonEventRemoved
			f.Result.Released = f.Effects[:i+1]
		}
		for i := len(f.Effects) / 2; i < len(f.Effects); i++ {
			f.Effects[i].Reason = dems.ReasonWaitlist
		}
	}
	return f
}

func TestFactsHaveNoCodes(t *testing.T) {
	scan := draw.Example(t, dems.CheckIn)
	order := dems.Order{ID: "a", Items: []dems.OrderItem{{Tickets: []dems.Ticket{{Number: 1, Code: scan.Code}}}}}
	fact := cluster.Fact{Command: scan, Result: dems.Result{Order: &order}}

	if bytes.Contains(cluster.AppendFact(nil, &fact), scan.Code[:]) {
		t.Error("the fact has the code")
	}
	if record := cluster.AppendCityRecord(nil, &fact); bytes.Contains(record, []byte(scan.Code.String())) {
		t.Errorf("the record has the code: %s", record)
	}
}

func exampleFacts(t testing.TB) []cluster.Fact {
	at := time.Date(2031, 5, 10, 9, 0, 0, 0, time.UTC)
	booking := draw.Example(t, dems.BookEvent)
	booking.Time, booking.Key = at, `"k"`
	event, customer := booking.Event, booking.Customer

	put, err := dems.DefaultCities().Parse(draw.ExtendedRequest(dems.AddEvent))
	if err != nil {
		t.Fatal(err)
	}
	put.Time = at

	effect := dems.SeatEffect{Customer: customer, Event: event, Outcome: dems.Left, Reason: dems.ReasonSalesClosed}
	facts := []cluster.Fact{
		{Command: booking, Result: dems.Result{Outcome: dems.Booked, Booking: event, Customer: customer}},
		{Command: put, Result: dems.Result{Code: dems.PreconditionFailed}},
		{Timed: dems.ExpireHold, Command: dems.Command{Time: at, Event: event, Customer: customer}},
		{Timed: dems.CloseSales, Command: dems.Command{Time: at, Event: event}, Effects: []dems.SeatEffect{effect}},
	}
	for i := range facts {
		facts[i].ID, facts[i].Result.Sequence = dems.Position{Index: 812, Offset: uint32(i)}, 812
	}
	return facts
}

func TestFactsRoundTrip(t *testing.T) {
	examples := exampleFacts(t)
	rapid.Check(t, func(t *rapid.T) {
		want := append(draw.List(t, "facts", drawFact), examples...)
		var data []byte
		for i := range want {
			data = cluster.AppendFact(data, &want[i])
		}

		var got []cluster.Fact
		for fact, err := range cluster.Facts(data) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, *fact)
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("got  %+v\nwant %+v", got, want)
		}
	})
}

// FuzzFacts checks that any input that decodes as facts is encoded to the same bytes again, and that the city log
// record of each fact is one line of JSON.
func FuzzFacts(f *testing.F) {
	var all []byte
	for _, fact := range exampleFacts(f) {
		f.Add(cluster.AppendFact(nil, &fact))
		all = cluster.AppendFact(all, &fact)
	}
	f.Add(all)
	f.Add(all[:len(all)-1])

	f.Fuzz(func(t *testing.T, data []byte) {
		var again []byte
		for fact, err := range cluster.Facts(data) {
			if err != nil && !errors.Is(err, cluster.ErrMalformed) {
				t.Fatalf("an error of another kind: %v", err)
			}
			if err != nil {
				return
			}

			again = cluster.AppendFact(again, fact)
			line := cluster.AppendCityRecord(nil, fact)
			if fact.Result.Code != dems.OK && (!json.Valid(line) || bytes.Count(line, []byte("\n")) != 1) {
				t.Fatalf("%+v has the record %q", fact, line)
			}
		}
		if !bytes.Equal(again, data) {
			t.Fatalf("%q is encoded again as %q", data, again)
		}
	})
}

func TestCityRecords(t *testing.T) {
	const head, event = `{"time":"2031-05-10T09:00:00.000Z","seq":812,`, `"eventID":"TORM100519","eventType":"seminar",`
	want := []struct{ cities, line string }{
		{"[TOR]", head + `"op":"bookEvent","by":"TORM0001","for":"MTLC0002","customerID":"MTLC0002",` + event +
			`"key":"\"k\"","status":"completed","response":{"outcome":"booked",` +
			`"text":"Booked seminar/TORM100519 for MTLC0002."}}`},
		{"[TOR]", head + `"op":"addEvent","by":"TORM0001",` + event + `"capacity":3,"title":"Café \"Zoë\"; 東京",` +
			`"venue":"<Hall 1>","description":"One line,\nand another.","startTime":"09:00","endTime":"11:30",` +
			`"opens":"2019-01-01T10:00:00Z","closes":"2019-05-10T08:30:00.5Z","offerSeconds":300,"ifMatch":"7",` +
			`"ifNoneMatch":"*","date":"2019-05-10","endDate":"2019-05-10","seatsPerCustomer":1,` +
			`"categories":{"stalls":3,"student":1},"paid":true,"plan":"TOR:main",` +
			`"blocked":["Stalls/A/1-2","Stalls/A/3"],"ticketTypes":["Adult","=1+1, <b>"],` +
			`"status":"failed","response":{"code":"precondition_failed",` +
			`"text":"` + dems.PreconditionFailed.Advice() + `"}}`},
		{"[MTL TOR]", head + `"op":"expireHold","for":"MTLC0002","customerID":"MTLC0002",` + event +
			`"status":"completed","response":{"outcome":"released",` +
			`"text":"The hold of seminar/TORM100519 for MTLC0002 has expired."}}`},
		{"[TOR]", head + `"op":"closeSales",` + event + `"status":"completed","response":{"outcome":"left",` +
			`"text":"Sales of seminar/TORM100519 have closed; 1 left the waiting list."}}`},
	}

	for i, fact := range exampleFacts(t) {
		if got := string(cluster.AppendCityRecord(nil, &fact)); got != want[i].line+"\n" {
			t.Errorf("got  %swant %s", got, want[i].line)
		}
		if got := fmt.Sprint(fact.AppendCities(nil)); got != want[i].cities {
			t.Errorf("%s is recorded in %s, want %s", fact.Op(), got, want[i].cities)
		}
	}
}

func TestHistoryFindsSegments(t *testing.T) {
	h := cluster.History{Version: 40, Raised: 3, Open: cluster.Segment{Number: 7}, Tail: []byte{1}}
	h.Level1 = []cluster.Level1Log{{City: dems.City{'T', 'O', 'R'}, Records: 2, Gone: true}}
	for number := uint64(4); number < 7; number++ {
		h.Sealed = append(h.Sealed, cluster.Segment{Number: number, Last: dems.Position{Index: 5 * number, Offset: 1}})
	}

	decoded, err := cluster.Decode(cluster.Append(nil, &h, cluster.HistoryFields), "history", cluster.HistoryFields)
	if err != nil || !reflect.DeepEqual(decoded, h) || h.FirstKept() != 4 {
		t.Errorf("%+v, %v", decoded, err)
	}

	for number := range uint64(9) {
		if s, kept := h.Segment(number); kept != (number >= 4 && number < 7) || kept && s.Number != number {
			t.Errorf("segment %d: %+v, %t", number, s, kept)
		}
	}
	for after, want := range map[dems.Position]int{{}: 3, {Index: 20}: 3, {Index: 20, Offset: 1}: 2, {Index: 31}: 0} {
		if got := len(h.After(after)); got != want {
			t.Errorf("%d segments after %s, want %d", got, after, want)
		}
	}
}

func TestFactsHaveOneEncoding(t *testing.T) {
	for _, fact := range exampleFacts(t) {
		data := cluster.AppendFact(nil, &fact)

		for bit := range 8 * len(data) {
			changed := bytes.Clone(data)
			changed[bit/8] ^= 1 << (bit % 8)

			var read cluster.Fact
			c := cluster.NewReader(changed)
			cluster.FactFields(c, &read)
			if c.Finish() == nil && !bytes.Equal(cluster.AppendFact(nil, &read), changed) {
				t.Fatalf("%q is encoded again in another way", changed)
			}
		}
	}
}
