package domain

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"dems/test/draw"

	"pgregory.net/rapid"

	"dems"
	"dems/cluster"
)

// TestOperations pins the operations of feature level 1. Their numbers are stored in the log.
func TestOperations(t *testing.T) {
	for _, test := range []struct {
		op                                dems.Op
		number                            int
		name                              string
		mutates, forManagers, forCustomer bool
	}{
		{op: dems.AddEvent, number: 1, name: "addEvent", mutates: true, forManagers: true},
		{op: dems.RemoveEvent, number: 2, name: "removeEvent", mutates: true, forManagers: true},
		{op: dems.ListEventAvailability, number: 3, name: "listEventAvailability", forManagers: true},
		{op: dems.BookEvent, number: 4, name: "bookEvent", mutates: true, forCustomer: true},
		{op: dems.GetBookingSchedule, number: 5, name: "getBookingSchedule", forCustomer: true},
		{op: dems.CancelEvent, number: 6, name: "cancelEvent", mutates: true, forCustomer: true},
		{op: dems.SwapEvent, number: 7, name: "swapEvent", mutates: true, forCustomer: true},
		{op: dems.GetEvent, number: 8, name: "getEvent", forManagers: true},
		{op: dems.GetBooking, number: 9, name: "getBooking", forCustomer: true},
		{op: dems.ListBookings, number: 10, name: "listBookings", forManagers: true},
		{op: dems.PreviewRemoval, number: 11, name: "previewRemoval", forManagers: true},
	} {
		if int(test.op) != test.number || test.op.String() != test.name {
			t.Errorf("%s is %d, want %s, %d", test.op, test.op, test.name, test.number)
		}
		if parsed, ok := dems.ParseOp(test.name); !ok || parsed != test.op {
			t.Errorf("%s does not parse back", test.name)
		}
		if test.op.Mutates() != test.mutates || test.op.ForManagers() != test.forManagers || test.op.ForCustomer() != test.forCustomer {
			t.Errorf("%s: mutates %t, for managers %t, for customers %t", test.op, test.op.Mutates(), test.op.ForManagers(), test.op.ForCustomer())
		}
	}
	for _, name := range []string{"", "AddEvent", "addevent", "addEvent ", "unknown"} {
		if op, ok := dems.ParseOp(name); ok {
			t.Errorf("%q is %s", name, op)
		}
	}
	if dems.Op(0).String() != "unknown" || dems.Op(200).String() != "unknown" {
		t.Error("an invalid operation has a name")
	}
}

func TestBookingPolicies(t *testing.T) {
	for name, want := range map[string]dems.BookingPolicy{
		"": dems.RebookIfSafe, "rebook": dems.Rebook, "cancel": dems.CancelBookings, "refuse": dems.Refuse,
	} {
		if got, ok := dems.ParseBookingPolicy(name); !ok || got != want {
			t.Errorf("ParseBookingPolicy(%q) = %s, %t", name, got, ok)
		}
		if want.String() != name {
			t.Errorf("%s prints as %s", name, want)
		}
	}
	for _, name := range []string{" ", "\u00a0", "can cel", "delete", "unknown"} {
		if got, ok := dems.ParseBookingPolicy(name); ok {
			t.Errorf("%q is %s", name, got)
		}
	}
	if dems.BookingPolicy(5).String() != "unknown" { // the first number that is no policy
		t.Error("an invalid policy has a name")
	}
}

func TestParse(t *testing.T) {
	for _, test := range []struct {
		request dems.Request
		want    string // how the parsed command reads, see describe
	}{
		{dems.Request{Op: "addEvent", By: "torm0001", EventID: " torm100519", EventType: "Trade Shows", Capacity: "3"},
			"addEvent by TORM0001 of tradeshow/TORM100519, 3 seats"},
		{dems.Request{Op: "removeEvent", By: "TORM0001", EventID: "TORM100519", EventType: "seminar", Bookings: "refuse"},
			"removeEvent by TORM0001 of seminar/TORM100519, refuse"},
		{dems.Request{Op: "removeEvent", By: "TORM0001", EventID: "TORM100519", EventType: "seminar"},
			"removeEvent by TORM0001 of seminar/TORM100519, "},
		{dems.Request{Op: "listEventAvailability", By: "TORM0001", EventType: "seminars"},
			"listEventAvailability by TORM0001 of seminar/"},
		{dems.Request{Op: "getEvent", By: "TORM0001", EventID: "TORM100519", EventType: "seminar"},
			"getEvent by TORM0001 of seminar/TORM100519"},
		{dems.Request{Op: "bookEvent", By: "MTLC0001", CustomerID: "mtlc0001", EventID: "TORM100519", EventType: "seminar", Key: "k", KeyGiven: true},
			"bookEvent by MTLC0001 for MTLC0001 of seminar/TORM100519, key k"},
		{dems.Request{Op: "getBookingSchedule", By: "MTLC0001", CustomerID: "MTLC0001"},
			"getBookingSchedule by MTLC0001 for MTLC0001 of /"},
		{dems.Request{Op: "cancelEvent", By: "MTLC0001", CustomerID: "MTLC0001", EventID: "TORM100519"},
			"cancelEvent by MTLC0001 for MTLC0001 of /TORM100519"},
		{dems.Request{Op: "cancelEvent", By: "MTLC0001", CustomerID: "MTLC0001", EventID: "TORM100519", EventType: "SEMINAR"},
			"cancelEvent by MTLC0001 for MTLC0001 of seminar/TORM100519"},
		{dems.Request{
			Op: "swapEvent", By: "MTLC0001", CustomerID: "MTLC0001",
			NewEventID: "MTLA110519", NewEventType: "conference", OldEventID: "TORM100519", OldEventType: "seminar",
		}, "swapEvent by MTLC0001 for MTLC0001 of conference/MTLA110519, instead of seminar/TORM100519"},
	} {
		command, err := draw.Cities.Parse(test.request)
		if got := describe(command); err != nil || got != test.want {
			t.Errorf("%+v:\ngot  %s, %v\nwant %s", test.request, got, err, test.want)
		}
	}
}

// describe writes a command as one line. An event is TYPE/ID, and either part is empty if the command lacks it.
func describe(c dems.Command) string {
	text := c.Op.String() + " by " + c.By.String()
	if c.Customer != (dems.UserID{}) {
		text += " for " + c.Customer.String()
	}
	text += " of " + c.Event.String()
	if c.OldEvent != (dems.EventKey{}) {
		text += ", instead of " + c.OldEvent.String()
	}
	if c.Capacity != 0 {
		text += ", " + strconv.Itoa(int(c.Capacity)) + " seats"
	}
	if c.Op == dems.RemoveEvent || c.Bookings != 0 {
		text += ", " + c.Bookings.String()
	}
	if c.Key != "" {
		text += ", key " + c.Key
	}
	return text
}

// TestParseChecksInDocumentedOrder begins with a request that is wrong everywhere, and repairs it
// in the documented order of the checks. Each error is about the next part.
func TestParseChecksInDocumentedOrder(t *testing.T) {
	type repair struct {
		code dems.Code // what is wrong before the repair
		mend func(r *dems.Request)
	}
	by := repair{dems.InvalidUserID, func(r *dems.Request) { r.By = "TORM0001" }}
	customer := repair{dems.InvalidUserID, func(r *dems.Request) { r.CustomerID = "TORC0001" }}
	event := repair{dems.InvalidEventID, func(r *dems.Request) { r.EventID = "TORM100519" }}
	newEvent := repair{dems.InvalidEventID, func(r *dems.Request) { r.NewEventID = "TORM100519" }}
	oldEvent := repair{dems.InvalidEventID, func(r *dems.Request) { r.OldEventID = "TORM100519" }}
	eventType := repair{dems.InvalidEventType, func(r *dems.Request) { r.EventType = "seminar" }}
	newType := repair{dems.InvalidEventType, func(r *dems.Request) { r.NewEventType = "seminar" }}
	oldType := repair{dems.InvalidEventType, func(r *dems.Request) { r.OldEventType = "seminar" }}
	capacity := repair{dems.InvalidCapacity, func(r *dems.Request) { r.Capacity = "1" }}
	bookings := repair{dems.MalformedRequest, func(r *dems.Request) { r.Bookings = "cancel" }}
	after := repair{dems.MalformedRequest, func(r *dems.Request) { r.After = "7" }}
	limit := repair{dems.MalformedRequest, func(r *dems.Request) { r.Limit = "1000" }}
	key := repair{dems.InvalidIdempotencyKey, func(r *dems.Request) { r.Key = "key" }}
	for op, repairs := range map[dems.Op][]repair{
		dems.AddEvent:              {by, event, eventType, capacity, key},
		dems.RemoveEvent:           {by, event, eventType, bookings, key},
		dems.ListEventAvailability: {by, eventType, key},
		dems.GetEvent:              {by, event, eventType, key},
		dems.BookEvent:             {by, customer, event, eventType, key},
		dems.GetBookingSchedule:    {by, customer, key},
		dems.CancelEvent:           {by, customer, event, eventType, key},
		dems.GetBooking:            {by, customer, event, eventType, key},
		dems.ListBookings:          {by, event, eventType, after, limit, key},
		dems.PreviewRemoval:        {by, event, eventType, bookings, key},
		dems.SwapEvent:             {by, customer, newEvent, oldEvent, newType, oldType, key},
	} {
		request := dems.Request{
			Op: op.String(), By: "x", CustomerID: "x", EventID: "x", EventType: "x", NewEventID: "x", NewEventType: "x",
			// dems.MaxPage is 1000.
			OldEventID: "x", OldEventType: "x", Capacity: "x", Bookings: "x", Limit: "1001", After: "x", Key: " ", KeyGiven: true,
		}
		for i, repair := range repairs {
			if got := refusal(t, request); got != repair.code {
				t.Errorf("%s after %d repairs: %s, want %s", op, i, got, repair.code)
			}
			repair.mend(&request)
		}
		if got := refusal(t, request); got != dems.OK {
			t.Errorf("%s mended: %s", op, got)
		}
	}
}

// refusal parses a request and returns the code of the error, which has to be an *Error.
func refusal(t *testing.T, request dems.Request) dems.Code {
	t.Helper()
	_, err := draw.Cities.Parse(request)
	if err == nil {
		return dems.OK
	}
	if coded, ok := errors.AsType[*dems.Error](err); !ok || coded.Code == dems.OK {
		t.Errorf("%+v: the error is %v", request, err)
	}
	return dems.CodeOf(err)
}

func TestParseRefuses(t *testing.T) {
	valid := dems.Request{Op: "addEvent", By: "TORM0001", EventID: "TORM100519", EventType: "seminar", Capacity: "1"}
	for name, test := range map[string]struct {
		spoil func(r *dems.Request)
		want  dems.Code
	}{
		"no operation":             {func(r *dems.Request) { r.Op = "" }, dems.MalformedRequest},
		"unknown operation":        {func(r *dems.Request) { r.Op = "bookevent" }, dems.MalformedRequest},
		"user of an unknown city":  {func(r *dems.Request) { r.By = "NYCM0001" }, dems.InvalidUserID},
		"event of an unknown city": {func(r *dems.Request) { r.EventID = "NYCM100519" }, dems.InvalidEventID},
		"no such date":             {func(r *dems.Request) { r.EventID = "TORM290219" }, dems.InvalidEventID},
		"no type":                  {func(r *dems.Request) { r.EventType = "" }, dems.InvalidEventType},
		"a manager as a customer":  {func(r *dems.Request) { r.Op, r.CustomerID = "bookEvent", "TORM0001" }, dems.InvalidUserID},
		"unknown city's customer":  {func(r *dems.Request) { r.Op, r.CustomerID = "bookEvent", "NYCC0001" }, dems.InvalidUserID},
		"an empty key":             {func(r *dems.Request) { r.KeyGiven = true }, dems.InvalidIdempotencyKey},
		"a bad key, no KeyGiven":   {func(r *dems.Request) { r.Key = "a b" }, dems.InvalidIdempotencyKey},
		"swap without an old ID": {func(r *dems.Request) {
			r.Op, r.CustomerID, r.NewEventID, r.NewEventType = "swapEvent", "TORC0001", "TORM100519", "seminar"
		}, dems.InvalidEventID},
	} {
		request := valid
		test.spoil(&request)
		if got := refusal(t, request); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}

// A capacity ranges from 1 to dems.MaxCapacity, and 0 in the table means that it is rejected. The two huge numbers are
// 2^32 + 1 and 2^64 + 1, which would overflow to 1.
func TestParseCapacity(t *testing.T) {
	for text, want := range map[string]uint32{
		"1": 1, "1000000": 1000000, " 7 ": 7,
		"": 0, "0": 0, "-1": 0, "+1": 0, "1000001": 0, "1.5": 0, "1.0": 0, "1e3": 0, "0x10": 0, "1_000": 0, "4294967297": 0,
		"18446744073709551617": 0, "NaN": 0, "one": 0, "١": 0, "1 2": 0,
	} {
		command, err := draw.Cities.Parse(dems.Request{Op: "addEvent", By: "TORM0001", EventID: "TORM100519", EventType: "seminar", Capacity: text})
		if command.Capacity != want || (want == 0) != (dems.CodeOf(err) == dems.InvalidCapacity) {
			t.Errorf("capacity %q: %d, %v", text, command.Capacity, err)
		}
	}
}

func TestValidKey(t *testing.T) {
	for key, want := range map[string]bool{
		"k": true, "!~": true, "01J-abc_DEF.9": true, strings.Repeat("k", dems.MaxKeyBytes): true,
		"": false, " ": false, "a b": false, "a\n": false, "\x7f": false, "é": false, "\x00": false,
		strings.Repeat("k", dems.MaxKeyBytes+1): false,
	} {
		if got := dems.ValidKey(key); got != want {
			t.Errorf("ValidKey(%q) = %t", key, got)
		}
	}
}

// TestCheckAcceptsParsedCommands shows that no replica refuses a command that a front end accepted.
func TestCheckAcceptsParsedCommands(t *testing.T) {
	users := rapid.SampledFrom([]string{"TORM0001", "torc0001", "MTLC9999", "NYCC0001", "TORX0001", "", " otwm0007 "})
	events := rapid.SampledFrom([]string{"TORM100519", "mtla290220", "OTWE290219", "NYCM100519", ""})
	types := rapid.SampledFrom([]string{"seminar", "Trade Shows", "CONFERENCE", "party", ""})
	rapid.Check(t, func(t *rapid.T) {
		request := dems.Request{
			Op: rapid.SampledFrom(draw.Operations).Draw(t, "op").String(), By: users.Draw(t, "by"), CustomerID: users.Draw(t, "customer"),
			EventID: events.Draw(t, "event"), EventType: types.Draw(t, "type"),
			NewEventID: events.Draw(t, "new event"), NewEventType: types.Draw(t, "new type"),
			OldEventID: events.Draw(t, "old event"), OldEventType: types.Draw(t, "old type"),
			Capacity: rapid.SampledFrom([]string{"1", "0", "1000000", "1000001", ""}).Draw(t, "capacity"),
			Bookings: rapid.SampledFrom([]string{"", "rebook", "cancel", "refuse", "keep"}).Draw(t, "bookings"),
			Key:      rapid.SampledFrom([]string{"", "key", "a b", strings.Repeat("k", dems.MaxKeyBytes+1)}).Draw(t, "key"),
			KeyGiven: rapid.Bool().Draw(t, "key given"),
		}
		command, err := draw.Cities.Parse(request)
		if err != nil {
			return
		}
		if code := draw.Cities.Check(&command); code != dems.OK {
			t.Fatalf("%+v parses to %s, which is %s", request, describe(command), code)
		}
		decoded, err := cluster.Decode(cluster.Append(nil, &command, cluster.CommandFields), "command", cluster.CommandFields)
		decoded.Time = command.Time // Parse sets no time, so it is not compared
		if err != nil || decoded != command {
			t.Fatalf("%s comes back from its binary form as %s, %v", describe(command), describe(decoded), err)
		}
	})
}

func TestCheckAcceptsValidCommands(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		command := draw.Command(t)
		if code := draw.Cities.Check(&command); code != dems.OK {
			t.Fatalf("%s is %s", describe(command), code)
		}
	})
}

// TestCheckRefuses spoils one part of a valid command at a time, as a hostile front end could.
func TestCheckRefuses(t *testing.T) {
	swap := dems.Request{
		Op: "swapEvent", By: "TORM0001", CustomerID: "TORC0001", NewEventID: "TORM100519", NewEventType: "seminar",
		OldEventID: "TORA100519", OldEventType: "seminar",
	}
	add := dems.Request{Op: "addEvent", By: "TORM0001", EventID: "TORM100519", EventType: "seminar", Capacity: "1"}
	for name, test := range map[string]struct {
		request dems.Request
		spoil   func(c *dems.Command)
		want    dems.Code
	}{
		"operation 0":             {swap, func(c *dems.Command) { c.Op = 0 }, dems.MalformedRequest},
		"operation 200":           {swap, func(c *dems.Command) { c.Op = 200 }, dems.MalformedRequest},
		"nobody asks":             {swap, func(c *dems.Command) { c.By = dems.UserID{} }, dems.InvalidUserID},
		"a role of X":             {swap, func(c *dems.Command) { c.By.Role = 'X' }, dems.InvalidUserID},
		"user number 10000":       {swap, func(c *dems.Command) { c.By.Number = 10000 }, dems.InvalidUserID},
		"user of an unknown city": {swap, func(c *dems.Command) { c.By.City = dems.City{'N', 'Y', 'C'} }, dems.InvalidUserID},
		"no customer":             {swap, func(c *dems.Command) { c.Customer = dems.UserID{} }, dems.InvalidUserID},
		"manager as customer":     {swap, func(c *dems.Command) { c.Customer.Role = dems.Manager }, dems.InvalidUserID},
		"customer of elsewhere":   {swap, func(c *dems.Command) { c.Customer.City = dems.City{'N', 'Y', 'C'} }, dems.InvalidUserID},
		"no event":                {swap, func(c *dems.Command) { c.Event.ID = dems.EventID{} }, dems.InvalidEventID},
		// Slots and built-in types are numbered from 1 to 3.
		"slot 0":               {swap, func(c *dems.Command) { c.Event.ID.Slot = 0 }, dems.InvalidEventID},
		"slot 4":               {swap, func(c *dems.Command) { c.Event.ID.Slot = 4 }, dems.InvalidEventID},
		"day 31 of April":      {swap, func(c *dems.Command) { c.Event.ID.Date = dems.Date{Year: 19, Month: 4, Day: 31} }, dems.InvalidEventID},
		"old event of nowhere": {swap, func(c *dems.Command) { c.OldEvent.ID.City = dems.City{} }, dems.InvalidEventID},
		"no type":              {swap, func(c *dems.Command) { c.Event.Type = 0 }, dems.InvalidEventType},
		"type 4":               {swap, func(c *dems.Command) { c.Event.Type = 4 }, dems.InvalidEventType},
		"no old type":          {swap, func(c *dems.Command) { c.OldEvent.Type = 0 }, dems.InvalidEventType},
		"capacity 0":           {add, func(c *dems.Command) { c.Capacity = 0 }, dems.InvalidCapacity},
		"capacity 1000001":     {add, func(c *dems.Command) { c.Capacity = dems.MaxCapacity + 1 }, dems.InvalidCapacity},
		"policy 5":             {add, func(c *dems.Command) { c.Bookings = 5 }, dems.MalformedRequest},
		"key with a space":     {add, func(c *dems.Command) { c.Key = "a b" }, dems.InvalidIdempotencyKey},
		"key too long":         {add, func(c *dems.Command) { c.Key = strings.Repeat("k", dems.MaxKeyBytes+1) }, dems.InvalidIdempotencyKey},
		// With several mistakes, the first check decides the code.
		"user before event": {swap, func(c *dems.Command) {
			c.By, c.Event, c.Customer = dems.UserID{}, dems.EventKey{}, dems.UserID{}
		}, dems.InvalidUserID},
		"event before type": {swap, func(c *dems.Command) { c.Event, c.Key = dems.EventKey{}, " " }, dems.InvalidEventID},
	} {
		command, err := draw.Cities.Parse(test.request)
		if err != nil {
			t.Fatal(err)
		}
		test.spoil(&command)
		if got := draw.Cities.Check(&command); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}
