// Program neighbour is compiled against the released source. It books and lists beside the own events that
// TestReleasedClientBesideOwnEvents has made, and prints what it learns.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	"dems"
	"dems/client"
)

func main() {
	ctx := context.Background()
	manager, _ := dems.ParseUserID("TORM0001")
	customer, _ := dems.ParseUserID("TORC0001")
	first, later := seminar("TORM100531"), seminar("TORA100531")
	api := must(client.New(client.Config{Endpoints: os.Args[1:], User: manager}))
	defer api.Close()

	fmt.Println(must(api.BookEvent(ctx, customer, first)).Outcome)
	for _, event := range must(api.ListEventAvailability(ctx, dems.Seminar)).Events {
		fmt.Println("listed", event.ID, event.Booked)
	}
	for browse := (dems.Browse{Limit: 1}); ; {
		page := must(api.Browse(ctx, browse))
		fmt.Println("browsed", page.Events[0].ID)
		if browse.After = page.Next; page.Next == (dems.EventKey{}) {
			break
		}
	}
	fmt.Println("scheduled", len(must(api.GetBookingSchedule(ctx, customer)).Bookings))

	_, err := api.ListBookings(ctx, first, 0, 100)
	fmt.Println("guests", dems.CodeOf(err), strings.Contains(fmt.Sprint(err), "too old"))

	// The customer has booked a play with this ID.
	fmt.Println(must(api.CancelEvent(ctx, customer, dems.EventKey{ID: later.ID})).Outcome)

	removal := must(api.RemoveEvent(ctx, first, dems.Rebook))
	fmt.Println(removal.Outcome, removal.Event.Booked)
	for _, affected := range removal.Affected {
		fmt.Println(affected.Customer, affected.Outcome, affected.ID)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func seminar(text string) dems.EventKey {
	id, _ := dems.ParseEventID(text)
	return dems.EventKey{Type: dems.Seminar, ID: id}
}
