package node_test

import (
	"testing"
	"time"

	"dems"
	"dems/cluster"

	"go.uber.org/goleak"
)

// Tests with a leader run in virtual time, unless they say why not. In real time, a machine that
// stalls for a quarter of a second costs the leader its lease.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// customerNumbers is how many customers a city can have with short IDs, which have four digits.
const customerNumbers = 10000

const session = 7 // the session of the front end that the tests act as

func user(role dems.Role, number int) dems.UserID {
	return dems.UserID{City: dems.City{'M', 'T', 'L'}, Role: role, Number: uint16(number)}
}

func event(text string) dems.EventKey {
	id, ok := dems.ParseEventID(text)
	if !ok {
		panic(text)
	}
	return dems.EventKey{Type: dems.Seminar, ID: id}
}

// addEvent returns the command that creates the one event that tests book in city, or changes its capacity. The times
// of all commands in this file are arbitrary.
func addEvent(city string, capacity uint32) dems.Command {
	manager := user(dems.Manager, 1)
	manager.City, _ = dems.ParseCity(city)
	return dems.Command{Op: dems.AddEvent, Time: time.UnixMilli(1), By: manager, Event: event(city + "A100519"), Capacity: capacity}
}

// book returns the command with which a customer from Montreal books the event in city.
func book(city string, customer int) dems.Command {
	who := user(dems.Customer, customer)
	return dems.Command{Op: dems.BookEvent, Time: time.UnixMilli(2), By: who, Customer: who, Event: event(city + "A100519")}
}

// batch returns the entry of one of the session's batches.
func batch(number int, commands ...dems.Command) []byte {
	return cluster.AppendEntry(nil, &cluster.Entry{
		Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: session, Number: uint64(number), Commands: commands},
	})
}

// schedule returns the query for a customer's bookings.
func schedule(customer int) cluster.Query {
	who := user(dems.Customer, customer)
	return cluster.Query{Kind: cluster.OperationQuery, Command: dems.Command{
		Op: dems.GetBookingSchedule, Time: time.UnixMilli(3), By: who, Customer: who,
	}}
}

// bookings returns n bookings of the event in Montreal, by the customers from number*n on. Batches of one size thus
// have different customers.
func bookings(number, n int) []dems.Command {
	commands := make([]dems.Command, n)
	for i := range commands {
		commands[i] = book("MTL", (number*n+i)%customerNumbers)
	}
	return commands
}

// outcome returns the first result of a reply.
func outcome(t testing.TB, reply cluster.BatchReply) dems.Result {
	t.Helper()
	results, err := cluster.DecodeResults(reply.Results)
	if err != nil || len(results) == 0 {
		t.Fatalf("results %v, %v", results, err)
	}
	return results[0]
}
