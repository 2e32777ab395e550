package main

import (
	"net/url"
	"slices"
	"testing"
	"time"

	"dems"
)

func TestCartListsWhatIsHeld(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		patch := dems.NewPatch(dems.Details{TicketTypes: dems.NewTicketTypes("Adult", "Child")})
		_, err := th.as(manager).Do(th.t.Context(), dems.Command{Op: dems.AddEvent, Event: th.event, Capacity: 2, Patch: patch})
		th.want(nil, err)

		s := &shop{api: th.shop, event: dems.EventBody{Type: th.event.Type, ID: th.event.ID, City: th.event.ID.City}}
		c := new(cart)
		adult, plain := seat{Category: "stalls", Type: "Adult"}, seat{Category: "stalls"}
		for _, e := range []struct {
			members string
			want    []seat
		}{
			{`"seats":1,"ticketTypes":["Adult"]`, []seat{adult}},
			{`"seats":2`, []seat{adult, plain}},
			{`"seats":2,"ticketTypes":[null,null]`, []seat{plain, plain}},
		} {
			th.want(nil, s.pick(th.t.Context(), c, `[{"eventType":"seminar","eventID":"TOR:gala","category":"stalls",`+e.members+`}]`))
			picked := s.seatsIn(c)
			th.want(nil, s.signIn(th.t.Context(), c, "Wendy"))
			if got := s.seatsIn(c); !slices.Equal(picked, e.want) || !slices.Equal(got, e.want) {
				th.t.Errorf("%s gives %v and after the sign-in %v, want %v", e.members, picked, got, e.want)
			}
		}
	})
}

func TestShopSellsOnlyWhatIsOnSale(t *testing.T) {
	inTheatre(t, func(th *theatre) {
		s := &shop{api: th.shop, event: dems.EventBody{Type: th.event.Type, ID: th.event.ID, City: th.event.ID.City}}
		pick := func() error {
			time.Sleep(2 * time.Second) // a page may be a second old
			return s.advance(th.t.Context(), &cart{step: picking}, url.Values{
				"step": {picking}, "items": {`[{"eventType":"seminar","eventID":"TOR:gala","category":"stalls","seats":1}]`},
			})
		}
		th.want(nil, pick())

		patch := dems.NewPatch(dems.Details{Closes: time.Now()})
		_, err := th.as(manager).Do(th.t.Context(), dems.Command{Op: dems.AddEvent, Event: th.event, Capacity: 2, Patch: patch})
		th.want(nil, err)

		th.want(errNotOnSale, pick())
		th.wantSeats(0, 1)
	})
}
