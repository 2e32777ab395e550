//go:build linux

package harness

import (
	"fmt"
	"slices"
	"testing"

	"dems"
	"dems/client"
)

// GuestDomain is in the address of every guest of AddEventWithGuests.
const GuestDomain = "@guests.example"

// AddEventWithGuests adds the event seminar/TOR:name, and books it for TORC:name-0 and so on. They get their addresses
// afterwards, so the bookings cause no email. api must be that of a manager in Toronto.
func AddEventWithGuests(t testing.TB, api *client.Client, name string, guests int) dems.EventKey {
	t.Helper()
	event := dems.KeyOf("seminar", dems.EventID{City: StreamManager.City, Name: name})
	details := dems.Details{Title: name, Date: dems.Date{Year: 99, Month: 12, Day: 1}}
	commands := []dems.Command{{Op: dems.AddEvent, Event: event, Capacity: uint32(guests), Patch: dems.NewPatch(details)}}

	var contacts []dems.ContactWrite
	for i := range guests {
		guest := dems.UserID{City: event.ID.City, Role: dems.Customer, Name: fmt.Sprint(name, "-", i)}
		commands = append(commands, dems.Command{Op: dems.BookEvent, Customer: guest, Event: event})
		contacts = append(contacts, dems.ContactWrite{Customer: guest, Name: "Zoë Côté", Email: guest.Name + GuestDomain})
	}

	for answer, err := range api.Batch(t.Context(), slices.Values(commands)) {
		if err != nil || answer.Err != nil {
			t.Fatal(err, answer.Err)
		}
	}
	for some := range slices.Chunk(contacts, dems.MaxPage) {
		_, err := api.WriteContacts(t.Context(), some)
		MustSucceed(t, err)
	}
	return event
}
