package writes

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dems"
)

func equal(t *testing.T, want, got any) {
	t.Helper()
	if difference := cmp.Diff(want, got); difference != "" {
		t.Errorf("-want +got:\n%s", difference)
	}
}

// The commands of the tests. Events are numbered; customers too. The time is arbitrary.

func user(role dems.Role, number int) dems.UserID {
	return dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: role, Number: uint16(number)}
}

// commandOn returns a command about the event with number, a seminar that many days after 1 January 2019.
func commandOn(op dems.Op, by dems.UserID, number int) dems.Command {
	id := dems.EventID{City: by.City, Slot: dems.Morning, Date: dems.Date{Year: 19, Month: 1, Day: uint8(1 + number)}}
	return dems.Command{Op: op, Time: time.UnixMilli(1000).UTC(), By: by, Event: dems.EventKey{Type: dems.Seminar, ID: id}}
}

func getEvent(number int) dems.Command {
	return commandOn(dems.GetEvent, user(dems.Manager, 1), number)
}

func addEvent(number int, capacity uint32) dems.Command {
	command := commandOn(dems.AddEvent, user(dems.Manager, 1), number)
	command.Capacity = capacity
	return command
}

func book(customer, number int) dems.Command {
	command := commandOn(dems.BookEvent, user(dems.Customer, customer), number)
	command.Customer = command.By
	return command
}
