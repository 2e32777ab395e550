//go:build linux

package harness

import (
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"dems"
	"dems/client"
	"dems/test/conformance"
)

// AddEvents adds events of one type, nine a day.
func (c *Cluster) AddEvents(count int) {
	c.T.Helper()
	api, err := client.New(client.Config{Endpoints: []string{c.URL}, Token: c.Tokens(), Timeout: time.Minute})
	MustSucceed(c.T, err)
	group, ctx := errgroup.WithContext(c.T.Context())
	group.SetLimit(128)
	for number := range count {
		group.Go(func() error {
			id := dems.EventID{City: dems.DefaultCities()[number%3].City, Slot: dems.Slot(1 + number/3%3)}
			day := time.Date(2000, 1, 1+number/9, 0, 0, 0, 0, time.UTC)
			if day.Year() >= 2040 { // the traffic has events of its own there
				day = day.AddDate(1, 0, 0)
			}
			id.Date, _ = dems.ParseDate(day.Format(time.DateOnly))
			_, err := api.As(dems.UserID{City: id.City, Role: dems.Manager, Number: 1}).
				AddEvent(ctx, dems.EventKey{Type: dems.Seminar, ID: id}, 10)
			return err
		})
	}
	MustSucceed(c.T, group.Wait())
}

// SurvivingBookings is how many seats are booked before the disks are lost.
const SurvivingBookings = 20

// bookWithKeys books seats, not in the order of the customers' IDs. Each call sends the same keys.
func (c *Cluster) bookWithKeys() (answers []conformance.Answer) {
	c.T.Helper()
	for i := range SurvivingBookings {
		customer := fmt.Sprintf("MTLC%04d", 1+i*7%SurvivingBookings)
		answer, err := c.REST().Do(c.T.Context(), customer, conformance.Operation{
			"op": "bookEvent", "customerID": customer, "eventID": "TORM100519", "eventType": "seminar",
			"key": fmt.Sprint("seat-", i),
		})
		if err != nil || answer.Status >= 300 {
			c.T.Fatalf("%s: %+v, %v", customer, answer, err)
		}
		answers = append(answers, answer)
	}
	return answers
}

// SoldSeats returns the event's list of bookings, which is in the order of booking.
func (c *Cluster) SoldSeats() string {
	c.T.Helper()
	return string(c.getAs("TORM0001", "/v1/events/seminar/TORM100519/bookings"))
}

// SellSeats books seats on all nodes. It returns a check that another cluster has the same bookings, in
// the same order and with their keys, and takes a new one.
func (c *Cluster) SellSeats() (expectIn func(*Cluster)) {
	t := c.T
	c.Must("TORM0001", conformance.Operation{
		"op": "addEvent", "eventID": "TORM100519", "eventType": "seminar", "capacity": 100,
	})
	answers := c.bookWithKeys()
	want := c.SoldSeats()
	if strings.Count(want, "MTLC") != SurvivingBookings {
		t.Fatalf("the event's bookings: %v", want)
	}
	c.WaitEqual(ReadyDeadline)

	return func(other *Cluster) {
		if got := other.SoldSeats(); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
		for i, again := range other.bookWithKeys() {
			if !again.Replayed || again.Sequence != answers[i].Sequence {
				t.Errorf("booking %d again: %+v, and at first %+v", i, again, answers[i])
			}
		}

		other.Must("TORC0001", conformance.Operation{
			"op": "bookEvent", "customerID": "TORC0001", "eventID": "TORM100519", "eventType": "seminar",
		})
		other.WaitEqual(ReadyDeadline)
	}
}

// CustomersOf returns the customers of an event in Toronto, in booking order.
func (c *Cluster) CustomersOf(event string) (customers []string) {
	c.T.Helper()
	var page struct{ Bookings []struct{ CustomerID string } }
	c.DecodeAs("TORM0001", "/v1/events/"+event+"/bookings", &page)
	for _, booking := range page.Bookings {
		customers = append(customers, booking.CustomerID)
	}
	return customers
}

// WaitBrowsed waits until pages of events, which may be a second old, have an event.
func (c *Cluster) WaitBrowsed(id string) {
	c.T.Helper()
	Eventually(c.T, ReadyDeadline, "browsing shows "+id, func() error {
		_, page, err := c.Get("/v1/events")
		if err == nil && !strings.Contains(string(page), id) {
			err = fmt.Errorf("the page is %s", page)
		}
		return err
	})
}

// Try runs demsctl against the cluster. It may fail.
func (c *Cluster) Try(args ...string) Outcome {
	c.T.Helper()
	return RunDemsctl(c.T, c.TokenKey(), append([]string{"--endpoint", c.URL, "--log-dir", c.DataDir}, args...)...)
}
