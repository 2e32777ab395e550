// Program shop is compiled against the released source. It books, lists and removes the events that
// TestReleasedClientAtTheBoxOffice has made, and prints what it learns.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"dems"
	"dems/client"
)

func main() {
	ctx := context.Background()
	manager, holder, other := user("TORM0001"), user("MTLC0001"), user("OTWC0001")
	full, later := seminar("TORM100531"), seminar("TORA100531")
	api := must(client.New(client.Config{Endpoints: os.Args[1:], User: manager}))
	defer api.Close()

	for _, event := range must(api.ListEventAvailability(ctx, dems.Seminar)).Events {
		fmt.Println("listed", event.ID, event.Capacity, event.Booked, event.Available)
	}
	fmt.Println("browsed", len(must(api.As(other).Browse(ctx, dems.Browse{})).Events))
	fmt.Println("scheduled", len(must(api.GetBookingSchedule(ctx, holder)).Bookings))

	_, err := api.As(other).BookEvent(ctx, other, full)
	fmt.Println("refused", dems.CodeOf(err))
	fmt.Println(must(api.As(holder).BookEvent(ctx, holder, full)).Outcome, "the held seat")
	fmt.Println(must(api.As(other).BookEvent(ctx, other, later)).Outcome, "a free seat")
	fmt.Println(must(api.AddEvent(ctx, later, 9)).Outcome, "the capacity")

	fmt.Println("would move", len(must(api.PreviewRemoval(ctx, full, dems.Rebook)).Affected))
	removal := must(api.RemoveEvent(ctx, full, dems.Rebook))
	for _, affected := range removal.Affected {
		fmt.Println(removal.Outcome, affected.Customer, affected.Outcome, affected.ID)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func user(text string) dems.UserID {
	id, _ := dems.ParseUserID(text)
	return id
}

func seminar(text string) dems.EventKey {
	id, _ := dems.ParseEventID(text)
	return dems.EventKey{Type: dems.Seminar, ID: id}
}
