package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"dems"
	"dems/client"
	"dems/drill/traffic"
)

const (
	setupParallel = 12  // requests at once before and after the load
	minSeeded     = 100 // bookings made beforehand where there are reads
	// The first customers of consecutive events are this far apart. It is a prime, so few events start with the same
	// one.
	customerStride = 7919
)

// stage is the data that a load sets up and works on: its events, seating plans and initial bookings.
type stage struct {
	customers uint64
	shop      dems.UserID
	events    []*event
	pairs     []pair         // of all events, where there are orders
	sale      *sale          // nil unless the mix is Sale
	seeded    []dems.Command // bookings made beforehand, for reads; never cancelled
	plans     []dems.PlanID  // one for each city, where places are sold
}

// event is an event of the load. Its home customers book it one after the other, from the first
// that has not booked it beforehand. Then they cancel in the same order, and so on. Every event
// begins with another customer.
type event struct {
	key     dems.EventKey
	patch   *dems.Patch   // has the date of a custom ID, and the seats that an order needs
	items   []dems.Item   // of each order in a sale
	first   uint64        // number of its first customer
	seeded  uint64        // customers who have booked it beforehand
	turns   atomic.Uint64 // bookings and cancellations by the other customers so far
	foreign bool          // somebody else made it at the same moment: not to be removed
}

// prepare creates the events and, where there are reads, bookings to read. The stage has to be cleared, after an error
// as well.
func prepare(ctx context.Context, config Config, api *client.Client) (*stage, error) {
	s := &stage{customers: uint64(config.Customers)}
	calendar, err := traffic.NewCalendar(ctx, api, config.Seed)
	if err != nil {
		return s, fmt.Errorf("load: %w", err)
	}

	run := strings.ToLower(client.NewKey()[:8]) // no other load has these custom IDs
	if config.Mix == Sale {
		if s.sale, err = newSale(ctx, api, run); err != nil {
			return s, fmt.Errorf("load: %w", err)
		}
	}

	next := calendar.Event
	if config.Mix == Orders {
		next = inPairs(next)
	}
	for i := range uint64(config.Events) {
		key, free := next()
		if !free {
			return s, fmt.Errorf("load: there are free dates for %d events only", i)
		}

		e := &event{key: key, first: i * customerStride % s.customers}
		var details dems.Details
		if config.Mix == Orders {
			details.SeatsPerCustomer = seatsOfItem
		}
		if config.IDs == OwnIDs {
			details.Date = key.ID.Date
			e.key.ID = dems.EventID{City: key.ID.City, Name: fmt.Sprintf("bench-%s-%d", run, i)}
		}
		if config.Mix == Sale {
			offer(e, &details)
		}
		if config.Places {
			details.Plan = dems.PlanID(fmt.Sprintf("%s:bench-%s", key.ID.City, run))
			if err := s.putHall(ctx, api, details.Plan); err != nil {
				return s, fmt.Errorf("load: the hall cannot be made: %w", err)
			}
		}
		if details != (dems.Details{}) {
			e.patch = dems.NewPatch(details)
		}
		s.events = append(s.events, e)
	}

	s.shop = dems.UserID{City: s.events[0].key.ID.City, Role: dems.Shop, Name: "bench"}
	if config.Mix == Orders {
		s.pairs = pairUp(s.events, run)
	}

	err = parallel(ctx, s.events, func(ctx context.Context, e *event) error {
		// The request is never cancelled. Otherwise it might take effect after the cleanup, and leave the event behind.
		add := dems.Command{Op: dems.AddEvent, Event: e.key, Capacity: dems.MaxCapacity, Patch: e.patch}
		added, err := api.As(manager(e.key)).Do(context.WithoutCancel(ctx), add)
		if err == nil && added.Outcome != dems.Created {
			e.foreign = true
			err = fmt.Errorf("%s was made by somebody else at this moment", e.key)
		}
		return err
	})
	hasReads := config.Mix == Read || config.Mix == Mixed
	if err == nil && hasReads {
		err = s.seed(ctx, api)
	}
	if err != nil {
		return s, fmt.Errorf("load: the events to book and read cannot be made: %w", err)
	}
	return s, nil
}

func (s *stage) seed(ctx context.Context, api *client.Client) error {
	for number := range max(len(s.events), minSeeded) {
		event := s.events[number%len(s.events)]
		if event.seeded < max(s.customers/2, 1) { // the others are for the load
			s.seeded = append(s.seeded, s.command(dems.BookEvent, event, event.seeded))
			event.seeded++
		}
	}
	return parallel(ctx, s.seeded, func(ctx context.Context, booking dems.Command) error {
		_, err := api.As(booking.By).Do(ctx, booking)
		return err
	})
}

func (s *stage) clear(ctx context.Context, api *client.Client) error {
	err := parallel(ctx, s.events, func(ctx context.Context, e *event) error {
		if e.foreign {
			return nil
		}
		_, err := api.As(manager(e.key)).RemoveEvent(ctx, e.key, dems.CancelBookings)
		if dems.CodeOf(err) == dems.EventNotFound { // it was not made
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("load: the events cannot be removed: %w", err)
	}
	return s.removeHalls(ctx, api)
}

// parallel calls do for each element of list, setupParallel at a time, and stops at the first error.
func parallel[T any](ctx context.Context, list []T, do func(context.Context, T) error) error {
	group, ending := errgroup.WithContext(ctx)
	group.SetLimit(setupParallel)
	for _, one := range list {
		group.Go(func() error {
			if err := ending.Err(); err != nil {
				return err
			}
			return do(ending, one)
		})
	}
	return group.Wait()
}

func manager(event dems.EventKey) dems.UserID {
	return dems.UserID{City: event.ID.City, Role: dems.Manager, Number: 1}
}

// command returns op for one of the event's customers. before is how many customers come before that one, starting at
// event.first. They all live in the event's city, so the monthly limit does not apply.
func (s *stage) command(op dems.Op, event *event, before uint64) dems.Command {
	number := (event.first + before) % s.customers
	customer := dems.UserID{City: event.key.ID.City, Role: dems.Customer}
	if event.key.ID.IsOwn() {
		customer.Name = "bench-" + strconv.FormatUint(number, 10)
	} else {
		customer.Number = uint16(number)
	}
	return dems.Command{Op: op, By: customer, Customer: customer, Event: event.key}
}

func (s *stage) choose(mix Mix, random *rand.Rand) dems.Command {
	if mix == Orders {
		return s.order(&s.pairs[random.IntN(len(s.pairs))])
	}
	if mix == Sale {
		return s.sale.order(s.events[random.IntN(len(s.events))], s.customers)
	}
	if mix == Read || mix == Mixed && random.IntN(2) == 0 {
		read := s.seeded[random.IntN(len(s.seeded))]
		read.Op = dems.GetBookingSchedule
		if random.IntN(2) == 0 {
			read.Op, read.By = dems.GetEvent, manager(read.Event)
		}
		return read
	}
	event := s.events[random.IntN(len(s.events))]
	turn, available := event.turns.Add(1)-1, max(min(s.customers, dems.MaxCapacity)-event.seeded, 1)
	op := dems.BookEvent
	if turn/available%2 == 1 {
		op = dems.CancelEvent
	}
	return s.command(op, event, event.seeded+turn%available)
}
