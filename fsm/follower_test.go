package fsm

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"dems"
	"dems/cluster"
)

// follower rebuilds the state from an export and the facts after it. It knows no booking rule. It
// checks what holds after every fact: no seat is given twice, none is free while somebody waits, nobody
// is overtaken, and no hold ends early.
type follower struct {
	t      testing.TB
	events map[dems.EventKey]*followedEvent
	labels map[string]string // of the types that managers have added or labelled
}

type followedEvent struct {
	view  dems.EventView // its counts are not kept
	lines []dems.ExportLine
}

func newFollower(t testing.TB, from *Picture) *follower {
	f := &follower{t: t, events: map[dems.EventKey]*followedEvent{}, labels: map[string]string{}}
	for line := range from.Export(dems.City{}) {
		switch line.Kind {
		case dems.ExportType:
			f.labels[line.Event.Key.TypeString()] = line.Label
		case dems.ExportEvent:
			f.events[line.Event.Key] = &followedEvent{view: line.Event}
		default:
			f.add(line.Event.Key, line)
		}
	}
	return f
}

func (f *follower) add(key dems.EventKey, line dems.ExportLine) {
	line.Event = dems.EventView{Key: key}
	f.events[key].lines = append(f.events[key].lines, line)
}

// drop removes and returns the booking, hold or wait of a customer, if there is one.
func (f *follower) drop(key dems.EventKey, customer dems.UserID) (line dems.ExportLine) {
	e := f.events[key]
	if at := slices.IndexFunc(e.lines, func(l dems.ExportLine) bool { return l.Customer == customer }); at >= 0 {
		line = e.lines[at]
		e.lines = slices.Delete(e.lines, at, at+1)
	}
	return line
}

func (f *follower) book(key dems.EventKey, customer dems.UserID) {
	f.drop(key, customer)
	f.add(key, dems.ExportLine{Kind: dems.ExportBooking, Customer: customer})
}

func (e *followedEvent) of(kind dems.ExportKind) []dems.ExportLine {
	return slices.DeleteFunc(slices.Clone(e.lines), func(l dems.ExportLine) bool { return l.Kind != kind })
}

func (f *follower) follow(fact *cluster.Fact) {
	if fact.Result.Code != dems.OK {
		return
	}

	f.followCommand(&fact.Command, &fact.Result)
	for _, effect := range fact.Effects {
		f.followEffect(fact, effect)
	}
	if fact.Command.Op == dems.RemoveEvent {
		delete(f.events, fact.Command.Event)
	}

	for _, key := range []dems.EventKey{fact.Command.Event, fact.Result.Booking, fact.Result.Old} {
		if e := f.events[key]; e != nil {
			waiting := len(e.of(dems.ExportWait))
			free := int(e.view.Capacity) - (len(e.lines) - waiting)
			if free < 0 || free > 0 && waiting > 0 {
				f.t.Fatalf("after %s, %s has %d free seats and %d are waiting", fact.ID, key, free, waiting)
			}
		}
	}
}

func (f *follower) followCommand(command *dems.Command, result *dems.Result) {
	key, customer := command.Event, command.Customer
	switch command.Op {
	case dems.AddType:
		if added := result.Body(dems.AddType).NamedType; result.Outcome == dems.Created || added.Label != "" {
			f.labels[added.Name] = added.Label
		}
	case dems.AddEvent:
		if f.events[key] == nil {
			f.events[key] = &followedEvent{}
		}
		f.events[key].view = result.Event
	case dems.RemoveEvent:
		for _, affected := range result.Affected {
			if affected.Outcome == dems.Rebooked {
				f.book(affected.Event, affected.Customer)
			}
		}
	case dems.BookEvent:
		f.book(key, customer)
	case dems.SwapEvent:
		f.book(key, customer)
		f.drop(command.OldEvent, customer)
	case dems.CancelEvent:
		f.drop(result.Booking, customer)
	case dems.HoldSeat:
		f.add(key, dems.ExportLine{Kind: dems.ExportHold, Customer: customer, Expires: result.Holds[0].Expires})
	case dems.JoinWaitlist:
		f.add(key, dems.ExportLine{Kind: dems.ExportWait, Customer: customer})
	case dems.ReleaseHold, dems.LeaveWaitlist:
		f.drop(key, customer)
	}
}

func (f *follower) followEffect(fact *cluster.Fact, effect dems.SeatEffect) {
	if effect.Reason == dems.ReasonWaitlist || effect.Reason == dems.ReasonMonthlyLimit {
		if first := f.events[effect.Event].of(dems.ExportWait)[0].Customer; first != effect.Customer {
			f.t.Fatalf("at %s, %s overtakes %s", fact.ID, effect.Customer, first)
		}
	}

	ended := f.drop(effect.Event, effect.Customer)
	if ended.Kind == "" || effect.Reason == dems.ReasonExpired && fact.Command.Time.Before(ended.Expires) {
		f.t.Fatalf("at %s and %v, %+v ends %+v", fact.ID, fact.Command.Time, effect, ended)
	}

	switch effect.Outcome {
	case dems.Booked:
		f.book(effect.Event, effect.Customer)
	case dems.Held:
		offer := dems.ExportLine{Kind: dems.ExportHold, Customer: effect.Customer, Expires: effect.Expires, Offer: true}
		f.add(effect.Event, offer)
	}
}

// compare compares with the export of a picture.
func (f *follower) compare(p *Picture) {
	f.t.Helper()
	var keys []dems.EventKey
	for key := range f.events {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, func(a, b dems.EventKey) int { return f.events[a].view.Compare(f.events[b].view) })

	var want []dems.ExportLine
	for _, name := range slices.SortedFunc(maps.Keys(f.labels), inTypeOrder) {
		view := dems.EventView{Key: dems.KeyOf(name, dems.EventID{})}
		want = append(want, dems.ExportLine{Kind: dems.ExportType, Event: view, Label: f.labels[name]})
	}
	for _, key := range keys {
		e := f.events[key]
		bookings, holds, waits := e.of(dems.ExportBooking), e.of(dems.ExportHold), e.of(dems.ExportWait)
		for i := range waits {
			waits[i].Position = uint32(i + 1)
		}

		view := e.view
		view.Booked, view.Held, view.Waiting = uint32(len(bookings)), uint32(len(holds)), uint32(len(waits))
		want = append(want, dems.ExportLine{Kind: dems.ExportEvent, Event: view})
		want = append(want, slices.Concat(bookings, holds, waits)...)
	}

	got := slices.Collect(p.Export(dems.City{}))
	same := func(a, b dems.ExportLine) bool { return a == b || reflect.DeepEqual(a, b) }
	if !slices.EqualFunc(got, want, same) {
		f.t.Fatalf("at %d the export is\n%+v\nand the facts give\n%+v", p.Index(), got, want)
	}
}
