package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/wait"
)

const (
	// officeFrontEnd is a front end that only the box office uses. It is killed, and its clock is wrong.
	officeFrontEnd = "fe3"
	// officeEvents are enough for the monthly limit, and officeCustomers enough for waiting lists.
	officeEvents    = 4
	officeCustomers = 5
)

// office is the users that work beside the plain clients until the cluster has recovered: one who holds
// seats and waits for them, one who sends streams, and a consumer of the changes. They have events and
// random numbers of their own. Only the operator who sets the monthly limit changes answers to the plain clients.
type office struct {
	*simulation
	skew     time.Duration                    // of the clock of officeFrontEnd
	cores    atomic.Pointer[[]*frontend.Core] // the first is officeFrontEnd
	kill     func()                           // ends officeFrontEnd
	streamer *streamer
	consumer *consumer
	stall    atomic.Pointer[stall] // nil until the shop has opened
	quit     func()                // ends the users and waits for them

	damaged cluster.NodeID // the only node whose segments are damaged
	rotated bool           // some node's city logs were

	shopRounds int // so far
}

// openOffice starts the users. Close has to be called.
func (s *simulation) openOffice(ctx context.Context) *office {
	random := s.stream(officeStream)
	o := &office{simulation: s, kill: func() {}, damaged: s.shuffled(random)[0]}
	o.setClocks(random)
	o.restartFrontEnd()
	o.streamer, o.consumer = newStreamer(o), newConsumer(o)

	working, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { o.streamer.run(working) })
	running.Go(func() { o.sell(working) })
	running.Go(func() { o.consumer.run(working) })
	running.Go(func() { o.runProgramme(working) })
	running.Go(func() { o.runShop(working) })
	running.Go(func() { o.runDoors(working) })
	running.Go(func() { o.runContacts(working) })

	o.quit = func() {
		cancel()
		running.Wait()
	}
	return o
}

// dismiss ends the users and their front end, once the faults are over.
func (o *office) dismiss() {
	o.quit()
	o.kill()
}

// close ends all that the office has started, and sets the clocks right.
func (o *office) close() {
	o.dismiss()
	o.wrongClock.Store(nil)
}

// restartFrontEnd kills officeFrontEnd, and starts it over the present nodes.
func (o *office) restartFrontEnd() {
	o.kill()

	core := o.Core(officeFrontEnd)
	o.kill = sync.OnceFunc(func() {
		o.Unplug(officeFrontEnd)
		o.StopCore(officeFrontEnd)
	})
	o.cores.Store(new(slices.Concat([]*frontend.Core{core}, o.frontEnds)))
}

// frontEnd returns any front end, and how wrong its clock is. Every second time it is officeFrontEnd.
func (o *office) frontEnd(random *rand.Rand) (*frontend.Core, time.Duration) {
	cores := *o.cores.Load()
	if random.IntN(2) == 0 {
		return cores[0], o.skew
	}
	return cores[1+random.IntN(len(cores)-1)], 0
}

// sell sends requests of the box office until ctx ends.
func (o *office) sell(ctx context.Context) {
	random := o.stream(sellerStream)
	for sent := 0; wait.For(ctx, upTo(random, 100*time.Millisecond)); sent++ {
		command := o.anyCommand(random)
		if command.Op.Mutates() {
			command.Key = fmt.Sprint("office-", sent)
		}

		c := client{simulation: o.simulation}
		c.frontEnd, c.skew = o.frontEnd(random)
		c.insist(ctx, &command)
	}
}

// anyCommand draws a command of the box office, or of the programme or the shop once they have begun.
func (o *office) anyCommand(random *rand.Rand) dems.Command {
	if s := o.stall.Load(); s != nil && random.IntN(4) == 0 {
		return s.command(random)
	}
	if o.history.hasOwnType.Load() && random.IntN(4) == 0 {
		return programmeCommand(random)
	}
	return officeCommand(random)
}

// officeEvent returns an event of a type that the plain clients do not use. All are in one city and month.
func officeEvent(number int) dems.EventKey {
	event := testEvent(0)
	event.Type = dems.EventTypes[2]
	event.ID.Date.Month = 6
	event.ID.Date.Day = uint8(1 + number)
	return event
}

// officeCommand draws a command. Holds, offers and sales windows are so short that they end during a run.
func officeCommand(random *rand.Rand) dems.Command {
	event := officeEvent(min(random.IntN(officeEvents), random.IntN(officeEvents)))
	customer := testCustomer(100 + random.IntN(officeCustomers))
	command := dems.Command{By: customer, Customer: customer, Event: event}

	switch choice := random.IntN(32); {
	case choice < 5:
		return officePut(event, random)
	case choice < 10:
		command.Op, command.Seconds = dems.HoldSeat, 1+random.Uint32N(2)
	case choice < 19:
		command.Op = dems.JoinWaitlist
	case choice < 22:
		command.Op = dems.BookEvent
	case choice < 26:
		command.Op = dems.CancelEvent
	case choice < 27:
		command.Op, command.OldEvent = dems.SwapEvent, officeEvent(random.IntN(officeEvents))
	case choice < 29:
		command.Op = []dems.Op{dems.ReleaseHold, dems.LeaveWaitlist}[random.IntN(2)]
	case choice < 30:
		command.Op, command.Event = dems.GetBookingSchedule, dems.EventKey{}
	case choice < 31:
		return dems.Command{Op: dems.ListWaitlist, By: managerOf(event), Event: event, Limit: dems.DefaultPage}
	default:
		return dems.Command{Op: dems.RemoveEvent, By: managerOf(event), Event: event}
	}
	return command
}

func officePut(event dems.EventKey, random *rand.Rand) dems.Command {
	details := dems.Details{OfferSeconds: random.Uint32N(2)}
	switch random.IntN(6) {
	case 0:
		details.Opens = time.Now().Add(upTo(random, time.Second))
	case 1, 2:
		details.Closes = time.Now().Add(upTo(random, 2*time.Second))
	}

	return dems.Command{
		Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 1 + random.Uint32N(4)/3,
		Patch: dems.NewPatch(details, dems.ParamOpens, dems.ParamCloses, dems.ParamOfferSeconds),
		If:    dems.Precondition{Absent: random.IntN(2) == 0},
	}
}

// disturb adds one of the faults that concern the box office and the history, or none.
func (o *office) disturb(ctx context.Context, random *rand.Rand) {
	choice := random.IntN(12)
	switch {
	case choice == 0:
		o.interruptStream(ctx, random)
	case choice == 1:
		o.trim(ctx, random)
	case choice < 4:
		o.rotateLogs(random)
	case choice < 8:
		o.damageSegment(random)
	}
}

// conclude checks what has to hold in a cluster that has recovered.
func (o *office) conclude(ctx context.Context) error {
	o.restartFrontEnd() // it knows the present nodes, and has no segment in its cache
	if err := o.streamer.finish(ctx); err != nil {
		return err
	}

	o.trade(ctx, o.stream(lastTradeStream)) // the faults may have left the shop no time

	o.damageSegment(o.stream(damageStream))
	checks := []func(context.Context) error{o.consumer.finish, o.checkServed, o.checkExpiry, o.checkHistory}
	for _, check := range checks {
		if err := check(ctx); err != nil {
			return fmt.Errorf("the cluster is healthy, but %w", err)
		}
	}
	return nil
}
