package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"dems"
	"dems/frontend"
	"dems/test/draw"
)

const (
	// answerTimeout bounds the wait for an answer. Then the client repeats its request.
	answerTimeout = 3 * time.Second
	// eventCount and customerCount are small, so that commands conflict.
	eventCount    = 4
	customerCount = 3
)

// client sends one request after the other.
type client struct {
	simulation *simulation
	frontEnd   *frontend.Core
	skew       time.Duration // of the front end's clock
	number     int
	random     *rand.Rand
}

func newClient(s *simulation, number int) *client {
	return &client{
		simulation: s, frontEnd: s.frontEnds[number%len(s.frontEnds)], number: number,
		random: rand.New(rand.NewPCG(s.options.Seed, uint64(1+number))),
	}
}

// run sends requests until the context ends.
func (c *client) run(ctx context.Context) {
	for sent := 0; ctx.Err() == nil; sent++ {
		command := withOwnIDs(c.command())
		if command.Op.Mutates() {
			command.Key = fmt.Sprintf("client-%d-%d", c.number, sent)
		}
		_ = c.insist(ctx, &command)
		time.Sleep(time.Duration(c.random.IntN(100)) * time.Millisecond)
	}
}

// insist sends a request up to three times under the same key, until there is an answer.
func (c *client) insist(ctx context.Context, command *dems.Command) (err error) {
	floor := c.simulation.history.acknowledged()
	for range 3 {
		asking, cancel := context.WithTimeout(ctx, answerTimeout)
		err = c.ask(asking, command, floor)
		cancel()
		if err == nil || ctx.Err() != nil {
			break
		}
	}
	return err
}

// ask sends a request once and records the answer. Floor is the highest index of an answer that
// came before the first attempt.
func (c *client) ask(ctx context.Context, command *dems.Command, floor uint64) error {
	c.simulation.history.stamp(command, c.skew)
	ask := c.frontEnd.Read
	if command.Op.Mutates() {
		ask = c.frontEnd.Do
	}
	reply, err := ask(ctx, *command)
	if err != nil {
		c.simulation.logger.Debug("no answer", "client", c.number, "operation", command.Op, "error", err)
		return err
	}
	c.simulation.history.answered(answer{command: *command, reply: reply, floor: floor, at: time.Now()})
	return nil
}

// command draws a command.
func (c *client) command() dems.Command { return contest.Next(c.random) }

var contest = draw.Contest{
	Ops: []dems.Op{
		dems.AddEvent, dems.AddEvent, dems.RemoveEvent, dems.BookEvent, dems.BookEvent, dems.CancelEvent, dems.SwapEvent,
		dems.GetBookingSchedule, dems.GetEvent, dems.ListEventAvailability,
	},
	Events:    []dems.EventKey{testEvent(0), testEvent(1), testEvent(2), testEvent(eventCount - 1)},
	Customers: []dems.UserID{testCustomer(0), testCustomer(1), testCustomer(customerCount - 1)},
	Seats:     3,
}

func testEvent(number int) dems.EventKey {
	return dems.EventKey{Type: dems.EventTypes[number%2], ID: dems.EventID{
		City: dems.DefaultCities()[number%3].City, Slot: dems.Morning,
		Date: dems.Date{Year: 27, Month: 5, Day: uint8(1 + number)},
	}}
}

func getEvent(event dems.EventKey) dems.Command {
	return dems.Command{Op: dems.GetEvent, By: managerOf(event), Event: event}
}

func managerOf(event dems.EventKey) dems.UserID {
	return dems.UserID{City: event.ID.City, Role: dems.Manager, Number: 1}
}

func testCustomer(number int) dems.UserID {
	return dems.UserID{City: dems.DefaultCities()[number%3].City, Role: dems.Customer, Number: uint16(number)}
}
