package main

import (
	"net/url"
	"testing"
	"time"

	"dems"
)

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
