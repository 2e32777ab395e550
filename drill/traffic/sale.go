package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/client"
	"dems/drill/history"
	"dems/drill/report"
)

const (
	saleEvents = 2
	mostSeats  = 6 // of an order
	// mostJoining is how many customers try the waiting lists. They want more seats than a sale frees.
	mostJoining = 20_000
	// saleSeconds is how long holds and offers last. Several can expire before a seat is sold.
	saleSeconds = 2
	// arrivalTime is the least time over which the customers arrive, so that the failures happen during the sale.
	arrivalTime = 4 * time.Second

	soldOnce = "seats not sold once" // the name of an invariant
)

// fate is the way in which a customer's held order ends.
type fate uint8

const (
	confirmed fate = iota
	released
	expired
)

// fates are given to the customers in turn.
var fates = []fate{confirmed, released, confirmed, confirmed, expired, confirmed}

// Sale is the load of a drill in which one shop sells the seats of two events in orders, and two doors then scan
// every ticket. With Config.Places the seats are numbered, and orders get the best available ones.
//
// The shop holds an order for each customer. It confirms two in three, and releases the others or lets them expire. A
// customer whose order is rejected joins a waiting list. The shop learns of offers from the changes, and makes orders
// of them. When all customers have come, some return for the seats that are left.
//
// Its history is one group, and too long to check for linearizability. Follow has to be given all changes.
type Sale struct {
	traffic   *Traffic
	group     *group
	shop      dems.UserID
	frontEnds []*client.Client // for the doors
	stock     stock
	fates     map[dems.UserID]fate // of all customers
	offers    chan dems.SeatEffect // each customer gets at most one
	audit     *audit

	orders   atomic.Int64 // that were asked for
	joining  atomic.Int64 // customers that were rejected
	returned atomic.Int64 // customers that came for the last seats
	isOver   atomic.Bool  // every ticket is scanned

	mu            sync.Mutex
	figures       report.Sale
	confirmations []*task
	scans         []scan
}

// PrepareSale chooses a free date and the customers. They live in the city of the events, so no monthly limit
// concerns them. The doors use the first two of frontEnds, or else Config.API. It changes no more than Prepare does.
func PrepareSale(
	ctx context.Context, config Config, customers, seats int, frontEnds []*client.Client,
) (*Sale, error) {
	t, err := Prepare(ctx, config)
	if err != nil {
		return nil, err
	}
	free, isFree := t.calendar.Event()
	if !isFree {
		return nil, errNoRoom
	}

	g, city := t.newGroup(nil, nil), free.ID.City
	g.programme = t.newProgramme(g, free.ID.Date)
	s := &Sale{
		traffic: t, group: g, shop: dems.UserID{City: city, Role: dems.Shop, Name: "drill"},
		frontEnds: frontEnds[:min(len(frontEnds), doors)], stock: make(stock),
		fates: make(map[dems.UserID]fate, customers), offers: make(chan dems.SeatEffect, mostJoining),
	}

	events := min(saleEvents, seats)
	for i := range events {
		event := free.WithID(dems.EventID{City: city, Name: fmt.Sprintf("%s_%d", g.programme.name, i+1)})
		g.events = append(g.events, event)
		s.stock.addEvent(event, (seats+i)/events)
		if t.Places {
			g.addPlan(city, s.stock.rows(event))
		}
	}
	for i := range customers {
		customer := g.programme.customer(city, i)
		g.customers = append(g.customers, customer)
		s.fates[customer] = fates[i%len(fates)]
	}

	s.audit = newAudit(s.stock)
	s.figures = report.Sale{Customers: customers, Seats: seats, Events: events}
	t.end(g) // for Clear
	return s, nil
}

// Run opens the sale, sells all seats and scans all tickets. Then the clients read until ctx ends.
func (s *Sale) Run(ctx context.Context) error {
	var err error
	ended := s.traffic.run(ctx, func(u until) {
		if err = s.open(u); err != nil {
			return
		}

		s.sell(u)
		s.admit(u)
		s.isOver.Store(u.begin.Err() == nil)

		workers := s.traffic.workers
		each(workers, len(workers), func(w *worker, _ int) {
			for s.traffic.pace.wait(u.begin) {
				s.readEvent(u, w)
			}
		})
	})
	return errors.Join(ended, err)
}

// IsOver reports whether all customers have come, all seats are sold, and all tickets are scanned.
func (s *Sale) IsOver() bool { return s.isOver.Load() }

func (s *Sale) open(u until) error {
	for i, event := range s.group.events {
		details := dems.Details{
			Title: "On sale", Date: s.group.programme.days[0], OfferSeconds: saleSeconds, Paid: true,
			SeatsPerCustomer: mostSeats, Categories: s.stock.categories(event),
		}
		if s.traffic.Places {
			details.Plan = s.group.plans[i].ID
			if k := s.traffic.workers[0].perform(u, s.group, putPlan(s.group.plans[i])); k.Result.Outcome != dems.Created {
				return fmt.Errorf("traffic: the seating plan for the sale could not be uploaded: %s", cmp.Or(k.Error, k.Result.Code.String()))
			}
		}
		if err := s.traffic.openSale(u, s.group, event, uint32(s.stock[block{event: event}]), details); err != nil {
			return err
		}
	}
	return nil
}

// sell returns when the sale is sold out and no order is under way.
func (s *Sale) sell(u until) {
	workers := s.traffic.workers
	split := max(1, len(workers)/4)
	clerks, crowd := workers[:split], workers[split:]

	looks := time.NewTicker(max(s.traffic.pace.interval, time.Millisecond))
	defer looks.Stop()

	var serving sync.WaitGroup
	for _, w := range clerks {
		serving.Go(func() { s.serve(u, w, looks.C) })
	}
	s.arrive(u, crowd)
	serving.Wait()
}

// arrive has every customer ask once. The first ones take about half of the seats. They come slowly, so that even a
// small sale is still running when the failures happen.
func (s *Sale) arrive(u until, workers []*worker) {
	early := max(1, s.Figures().Seats/4)
	arrivals := pace{interval: arrivalTime / time.Duration(early)}

	each(workers, early, func(w *worker, i int) {
		if arrivals.wait(u.begin) {
			s.come(u, w, i)
		}
	})
	each(workers, len(s.group.customers)-early, func(w *worker, i int) {
		if u.begin.Err() == nil {
			s.come(u, w, early+i)
		}
	})
}

// come places the order of the customer with the given number. If the seats are not available, the customer joins a
// waiting list.
func (s *Sale) come(u until, w *worker, number int) {
	customer := s.group.customers[number]

	held := s.order(u, w, customer, s.wish(number), s.fates[customer])
	if held.Result.Code == dems.EventFull || held.Result.Code == dems.NotTogether {
		s.join(u, w, held)
	}
	s.count(func(f *report.Sale) { f.Arrived++ })
}

// wish returns what the customer with the given number wants: 1 to mostSeats seats, in up to three items. It depends on
// the seed alone.
func (s *Sale) wish(number int) []dems.Item {
	random := rand.New(rand.NewPCG(s.traffic.Seed, ^uint64(number)))
	seats := 1 + random.IntN(mostSeats)
	parts := 1 + random.IntN(min(seats, 3))

	var items []dems.Item
	for part := range parts {
		event := s.group.events[random.IntN(len(s.group.events))]
		category := saleCategories[random.IntN(len(saleCategories))].name
		at := slices.IndexFunc(items, func(i dems.Item) bool { return i.Event == event && i.Category == category })
		if at < 0 {
			at, items = len(items), append(items, dems.Item{Event: event, Category: category})
		}
		items[at].Seats += uint32((seats + part) / parts)
	}
	return items
}

// order holds a new order for items. It then confirms it, releases it or lets it expire, as end says. It returns the
// task of the hold.
func (s *Sale) order(u until, w *worker, customer dems.UserID, items []dems.Item, end fate) *task {
	put := dems.Command{Op: dems.PutOrder, By: s.shop, Customer: customer, Items: &items}
	put.OrderID = fmt.Sprint("order-", s.orders.Add(1))
	s.audit.expect(put.OrderID, items)

	hold := put
	hold.Seconds = saleSeconds
	held := s.perform(u, w, hold)
	if held.Result.Outcome != dems.Held {
		return held
	}

	about := dems.Command{By: s.shop, Customer: customer, Party: put.Party}
	switch end {
	case confirmed:
		k := s.perform(u, w, put) // after a long failure the hold has expired, and this may be rejected
		s.mu.Lock()
		s.confirmations = append(s.confirmations, k)
		s.mu.Unlock()
	case released:
		about.Op, about.OnlyHeld = dems.CancelOrder, true
		s.perform(u, w, about)
	case expired:
		about.Op = dems.GetOrder
		s.perform(u, w, about)
	}
	return held
}

// perform does an operation on an order, and checks the order in its response.
func (s *Sale) perform(u until, w *worker, command dems.Command) *task {
	k := w.perform(u, s.group, command)
	if k.Result.Order != nil {
		s.audit.see(k.Result.Order)
	}
	return k
}

// join has the customer of a rejected order wait for the item that did not fit.
func (s *Sale) join(u until, w *worker, refused *task) {
	if refused.Result.Item == nil || s.joining.Add(1) > mostJoining {
		return
	}

	item := refused.Command.OrderItems()[*refused.Result.Item]
	w.perform(u, s.group, dems.Command{
		Op: dems.JoinWaitlist, By: s.shop, Customer: refused.Command.Customer, Event: item.Event,
		Party: dems.Party{Seats: item.Seats, Category: item.Category},
	})
}

// serve turns waiting-list offers into orders until the sale is sold out. It also reads an event at each tick of looks,
// and sells what is left once all customers have come.
func (s *Sale) serve(u until, w *worker, looks <-chan time.Time) {
	for {
		select {
		case <-u.begin.Done():
			return
		case offer := <-s.offers:
			item := dems.Item{Event: offer.Event, Seats: offer.Seats, Category: offer.Category}
			s.order(u, w, offer.Customer, []dems.Item{item}, s.fates[offer.Customer])
		case <-looks:
			f := s.Figures()
			haveAllCome := f.Arrived == f.Customers
			if haveAllCome && f.Sold >= f.Seats {
				return
			}

			if event := s.readEvent(u, w); haveAllCome {
				s.sellRest(u, w, event)
			}
		}
	}
}

// readEvent reads one of the events. The view is zero without a response.
func (s *Sale) readEvent(u until, w *worker) dems.EventView {
	event := s.group.events[w.random.IntN(len(s.group.events))]
	return w.perform(u, s.group, dems.Command{Op: dems.GetEvent, By: s.shop, Event: event}).Result.Event
}

// sellRest has a customer return and buy seats of an event, if it has any left.
func (s *Sale) sellRest(u until, w *worker, event dems.EventView) {
	if event.ByCategory == nil {
		return
	}

	for _, category := range *event.ByCategory {
		if category.Available > 0 {
			customers := s.group.customers
			customer := customers[len(customers)-1-int(s.returned.Add(1))%len(customers)]
			item := dems.Item{Event: event.Key, Seats: min(category.Available, mostSeats), Category: category.Name}
			item.Apart = s.traffic.Places
			s.order(u, w, customer, []dems.Item{item}, confirmed)
			return
		}
	}
}

// Follow tells the shop of a change. It does not block.
func (s *Sale) Follow(c *dems.Change) {
	if _, isOurs := s.fates[c.Customer]; !isOurs {
		return
	}
	s.audit.follow(c)

	s.count(func(f *report.Sale) {
		switch {
		case c.Op == dems.PutOrder && c.Outcome == dems.Held:
			f.Orders++
		case c.Op == dems.PutOrder:
			f.Confirmed++
			f.Sold += seatsOf(c.OrderItems())
			f.LastSoldAt = c.Time.Sub(s.traffic.Recorder.Began()).Seconds()
		case c.Op == dems.CancelOrder:
			f.Released++
		case c.Timed == dems.ExpireHold:
			f.Expired++
		case c.Op == dems.JoinWaitlist:
			f.Joined++
		case c.Op == dems.CheckIn:
			f.Admitted++
		}

		for _, effect := range c.Effects {
			if effect.Outcome == dems.Held {
				f.Offers++
				s.offer(effect)
			}
		}
	})
}

// offer has the shop make an order of an offer, unless its customer lets it expire.
func (s *Sale) offer(offer dems.SeatEffect) {
	if s.fates[offer.Customer] == expired {
		return
	}

	select {
	case s.offers <- offer:
	default: // there are more offers than customers who waited, which the consumer reports
	}
}

// Settle retries the operations with an unknown outcome. It then gives the audit all responses, and an export. Call it
// once, after Run.
func (s *Sale) Settle(ctx context.Context) error {
	for _, k := range s.group.take() {
		s.traffic.workers[0].pursue(until{ctx, ctx}, k)
	}
	s.auditAnswers()

	var lines []dems.ExportLine
	_, err := s.traffic.API.As(s.shop).Export(ctx, func(line dems.ExportLine) error {
		if slices.Contains(s.group.events, line.Event.Key) {
			lines = append(lines, line)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("traffic: the sale cannot be exported: %w", err)
	}
	s.audit.export(lines)

	if unknown := s.group.unsettled(); unknown > 0 {
		return fmt.Errorf("traffic: %d operations are still unknown", unknown)
	}
	return nil
}

// auditAnswers gives the audit what the shop and the doors were told.
func (s *Sale) auditAnswers() {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, k := range s.confirmations {
		if k.Outcome == history.Answered && k.Result.Order != nil {
			s.audit.confirm(k.Result.Order)
		}
	}
	for _, one := range s.scans {
		s.audit.scan(one.ticket, one.answers())
	}
}

// Findings returns what the direct checks and the audit have found. It is complete after Settle, once Follow has
// got the last change.
func (s *Sale) Findings() []report.Invariant {
	return s.audit.findings(s.traffic.Findings(), s.IsOver())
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

func (s *Sale) count(change func(*report.Sale)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.figures)
}

// Figures returns how far the sale has come, by the changes.
func (s *Sale) Figures() report.Sale {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.figures
}

// Clear removes the events.
func (s *Sale) Clear(ctx context.Context) error { return s.traffic.Clear(ctx) }

// Notes returns remarks for readers of the report.
func (s *Sale) Notes() []string { return s.traffic.Notes() }
