package traffic

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"dems"
	"dems/drill/history"
	"dems/drill/report"
)

const (
	// saleSeconds is how long holds and offers last. Several can expire before a seat is sold.
	saleSeconds = 2
	// arrivalTime is the least time over which the customers arrive, so that the failures happen during the sale.
	arrivalTime     = 4 * time.Second
	customersOfCity = 10_000

	soldOnce = "seats not sold once" // the name of an invariant
)

// selling is the part that Sale and OrderSale share.
type selling struct {
	traffic *Traffic
	group   *group

	mu      sync.Mutex
	figures report.Sale
}

// Sale is the load of a drill in which many customers want the seats of one event. Each asks for a hold, and joins the
// waiting list if the event is full. The shop learns of holds and offers from the changes. It books them for two
// customers of three; the others let theirs expire. Meanwhile customers try to jump the queue.
//
// Its history is one group, and too long to check for linearizability. Follow has to be given all changes.
type Sale struct {
	selling
	event     dems.EventKey
	seats     uint32
	undecided map[dems.UserID]bool // they never book
	due       chan dems.UserID     // those whose hold is to be booked; each has at most one

	// Guarded by mu.
	last dems.EventView // as Settle has read it
}

// PrepareSale chooses a free date and the customers. It changes no more than Prepare does.
func PrepareSale(ctx context.Context, config Config, customers, seats int) (*Sale, error) {
	t, err := Prepare(ctx, config)
	if err != nil {
		return nil, err
	}

	cities := t.calendar.cities
	if most := len(cities) * customersOfCity; customers > most {
		return nil, fmt.Errorf("the cluster's cities have %d customers, and the sale needs %d", most, customers)
	}
	event, free := t.calendar.Event()
	if !free {
		return nil, errNoRoom
	}

	crowd := make([]dems.UserID, customers)
	for i, number := range rand.New(rand.NewPCG(t.Seed, 0)).Perm(customers) {
		city := cities[number%len(cities)].City
		crowd[i] = dems.UserID{City: city, Role: dems.Customer, Number: uint16(number / len(cities))}
	}

	g := t.newGroup([]dems.EventKey{event}, crowd)
	s := &Sale{
		selling: selling{traffic: t, group: g}, event: g.events[0], seats: uint32(seats),
		undecided: make(map[dems.UserID]bool), due: make(chan dems.UserID, customers),
	}
	s.figures = report.Sale{Customers: customers, Seats: seats}
	for i := 0; i < customers; i += 3 {
		s.undecided[g.customers[i]] = true
	}
	t.end(s.group) // for Clear
	return s, nil
}

// Run opens the sale, and has the clients work until ctx ends.
func (s *Sale) Run(ctx context.Context) error {
	var err error
	ended := s.traffic.run(ctx, func(u until) {
		details := dems.Details{Title: "On sale", OfferSeconds: saleSeconds}
		if err = s.traffic.openSale(u, s.group, s.event, s.seats, details); err != nil {
			return
		}

		workers := s.traffic.workers
		shop, crowd := workers[:len(workers)/2], workers[len(workers)/2:]

		var paying sync.WaitGroup
		for _, w := range shop {
			paying.Go(func() { s.pay(u, w) })
		}
		s.arrive(u, crowd)
		each(crowd, len(crowd), func(w *worker, _ int) { s.push(u, w) })
		paying.Wait()
	})
	return errors.Join(ended, err)
}

// openSale creates an event of a sale.
func (t *Traffic) openSale(u until, g *group, event dems.EventKey, seats uint32, details dems.Details) error {
	k := t.workers[0].perform(u, g, dems.Command{
		Op: dems.AddEvent, By: manager(event.ID.City, 1), Event: event, Capacity: seats,
		Patch: dems.NewPatch(details),
		If:    dems.Precondition{Absent: true},
	})
	if k.Result.Outcome != dems.Created {
		return fmt.Errorf("traffic: the event for the sale could not be created: %s", k)
	}
	return nil
}

// arrive has every customer ask once.
func (s *Sale) arrive(u until, workers []*worker) {
	customers := s.group.customers
	arrivals := pace{interval: arrivalTime / time.Duration(len(customers))}

	each(workers, len(customers), func(w *worker, i int) {
		if arrivals.wait(u.begin) {
			s.want(u, w, customers[i])
			s.count(func(f *report.Sale) { f.Arrived++ })
		}
	})
}

// want gets customer a hold or a waiting-list entry. If a seat is freed between the two requests, it starts again.
func (s *Sale) want(u until, w *worker, customer dems.UserID) {
	for s.ask(u, w, dems.HoldSeat, customer) == dems.EventFull {
		if s.ask(u, w, dems.JoinWaitlist, customer) != dems.SeatsAvailable {
			return
		}
	}
}

// pay books holds. A customer who was too late begins again.
func (s *Sale) pay(u until, w *worker) {
	for {
		select {
		case <-u.begin.Done():
			return
		case customer := <-s.due:
			if s.ask(u, w, dems.BookEvent, customer) == dems.EventFull {
				s.want(u, w, customer)
			}
		}
	}
}

// push keeps sending requests from random customers, who read their schedules or try to jump the queue with another
// hold. The rules must let nobody overtake the waiting list.
func (s *Sale) push(u until, w *worker) {
	for s.traffic.pace.wait(u.begin) {
		customer := s.group.customers[w.random.IntN(len(s.group.customers))]
		if s.undecided[customer] || w.random.IntN(2) == 0 {
			w.perform(u, s.group, readSchedule(customer))
		} else {
			s.ask(u, w, dems.HoldSeat, customer)
		}
	}
}

// ask returns the code of a customer's operation on the event. It is Unavailable without a response.
func (s *Sale) ask(u until, w *worker, op dems.Op, customer dems.UserID) dems.Code {
	command := dems.Command{Op: op, By: customer, Customer: customer, Event: s.event}
	if op == dems.HoldSeat {
		command.Seconds = saleSeconds
	}

	k := w.perform(u, s.group, command)
	if k.Outcome != history.Answered {
		return dems.Unavailable
	}
	return k.Result.Code
}

// Follow tells the shop of a change. It does not block.
func (s *Sale) Follow(c *dems.Change) {
	if c.Event != s.event {
		return
	}

	s.count(func(f *report.Sale) {
		switch {
		case c.Op == dems.HoldSeat:
			s.held(c.Customer)
		case c.Op == dems.JoinWaitlist:
			f.Joined++
		case c.Timed == dems.ExpireHold:
			f.Expired++
		case c.Op == dems.BookEvent:
			f.Sold++
			f.LastSoldAt = c.Time.Sub(s.traffic.Recorder.Began()).Seconds()
		}

		for _, effect := range c.Effects {
			if effect.Outcome == dems.Held {
				f.Offers++
				s.held(effect.Customer)
			}
		}
	})
}

// held has the shop book a hold, unless its customer lets it expire.
func (s *Sale) held(customer dems.UserID) {
	if s.undecided[customer] {
		return
	}

	select {
	case s.due <- customer:
	default: // the clients have stopped
	}
}

func (s *selling) count(change func(*report.Sale)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.figures)
}

// Figures returns how far the sale has come, by the changes.
func (s *selling) Figures() report.Sale {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.figures
}

// IsOver reports whether all customers have come and all seats are sold.
func (s *Sale) IsOver() bool {
	f := s.Figures()
	return f.Arrived == f.Customers && f.Sold >= f.Seats
}

// Settle retries the operations with an unknown outcome, and reads the event.
func (s *Sale) Settle(ctx context.Context) error {
	u, w := until{ctx, ctx}, s.traffic.workers[0]
	for _, k := range s.group.take() {
		w.pursue(u, k)
	}

	k := w.perform(u, s.group, readEvent(s.event))
	if k.Outcome != history.Answered || s.group.unsettled() > 0 {
		return fmt.Errorf("traffic: %d operations are still unknown, and the last read is %s", s.group.unsettled(), k)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = k.Result.Event
	return nil
}

// Clear removes the events.
func (s *selling) Clear(ctx context.Context) error { return s.traffic.Clear(ctx) }

// Notes returns remarks for readers of the report.
func (s *selling) Notes() []string { return s.traffic.Notes() }

// Findings returns what the direct checks have found. It is complete after Settle.
func (s *Sale) Findings() []report.Invariant {
	sold := report.Invariant{Name: soldOnce, Meaning: "Every seat was sold exactly once. The event, the acknowledged " +
		"bookings and the change feed must all show the same number."}

	acknowledged := 0
	for _, o := range s.traffic.Recorder.Operations() {
		if o.Result.Outcome == dems.Booked {
			acknowledged++
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	f := &s.figures
	isOver := f.Sold >= f.Seats // false if the sale was interrupted
	if int(s.last.Booked) != acknowledged || f.Sold != acknowledged || isOver && f.Sold != f.Seats {
		sold.Break("of %d seats, the event shows %d as booked, %d bookings were acknowledged, and the change feed has "+
			"%d",
			f.Seats, s.last.Booked, acknowledged, f.Sold)
	}
	return append(s.traffic.Findings(), sold)
}
