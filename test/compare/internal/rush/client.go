package rush

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"dems/test/compare/internal/caller"
)

const (
	// holdSeconds outlasts a rush, so no seat becomes free again.
	holdSeconds = 3600
	// patience is how long an order may be turned away before the run fails.
	patience = 2 * time.Minute
)

// The refusals that an order can meet.
const (
	eventFull    = "event_full"
	tooManySeats = "too_many_seats"
)

type customer struct {
	id, token string
	poll      caller.Request
}

// order is what a client has been told about an order. One without a refusal and without tickets is held.
type order struct {
	customer, id, category string
	seats                  int
	refusal                string
	tickets                []int
}

func (o *order) isHeld() bool { return o.refusal == "" && o.tickets == nil }

// client has one connection and one request at a time. It buys for its customers in turn.
type client struct {
	phase     *atomic.Int32
	take      func(seats int) // counts the seats of an order
	random    *rand.Rand
	customers []customer
	conn      *caller.Conn
	seesMap   bool

	orders          []order // only the last can be unfinished
	polls, attempts Count
	latencies       []time.Duration
	lockedOut       bool
	taken           int // orders that got seats while the sale was open
}

// arrive connects, and shows each token once. The first check of a signature is thus not part of the sale.
func (c *client) arrive(oneToken bool) error {
	for _, buyer := range c.customers {
		if err := c.poll(buyer); err != nil || oneToken {
			return err
		}
	}
	return nil
}

// run sends requests without a pause until the sale has closed.
func (c *client) run() (err error) {
	for err == nil {
		switch phase := c.phase.Load(); {
		case phase == closed:
			return nil
		case phase == open && c.random.IntN(requestsPerWrite) == 0:
			err = c.buy()
		default:
			err = c.poll(c.buyer())
		}
	}
	return err
}

// buyer returns the customer of the last order.
func (c *client) buyer() customer { return c.customers[len(c.orders)%len(c.customers)] }

func (c *client) poll(buyer customer) error {
	do := c.conn.Do
	if c.seesMap {
		do = c.conn.Revalidate
	}

	status, body, err := do(buyer.poll)
	if err != nil {
		return err
	}
	if status != http.StatusOK && status != http.StatusNotModified && !caller.TurnedAway(status) {
		return fmt.Errorf("%s: status %d: %s", buyer.poll, status, body)
	}

	c.count(&c.polls, status)
	return nil
}

func (c *client) count(count *Count, status int) {
	switch {
	case c.phase.Load() != open:
	case caller.TurnedAway(status):
		count.TurnedAway++
	default:
		count.Answered++
	}
}

// buy confirms the order that is held, or holds a new one.
func (c *client) buy() error {
	if last := len(c.orders) - 1; last >= 0 && c.orders[last].isHeld() {
		return c.put(&c.orders[last], "booked", "")
	}

	c.orders = append(c.orders, order{
		id:       strconv.Itoa(len(c.orders)),
		category: categories[c.random.IntN(len(categories))],
		seats:    1 + c.random.IntN(mostSeatsOfOrder),
	})
	o := &c.orders[len(c.orders)-1]
	o.customer = c.buyer().id
	return c.put(o, "held", fmt.Sprint(`,"holdSeconds":`, holdSeconds))
}

// put asks for an outcome of the order, and notes the answer.
func (c *client) put(o *order, outcome, moreFields string) error {
	apart := ""
	if c.seesMap {
		apart = `,"apart":true`
	}
	content := fmt.Sprintf(`{"items":[{"eventType":%q,"eventID":%q,"category":%q,"seats":%d%s}]%s}`,
		eventType, eventID, o.category, o.seats, apart, moreFields)
	request := caller.NewRequest(http.MethodPut, "/v1/customers/"+o.customer+"/orders/"+o.id, c.buyer().token, content,
		"Idempotency-Key: "+o.customer+"/"+o.id+"/"+outcome)
	status, body, err := c.insist(request)
	if err != nil {
		return err
	}

	var answer struct {
		Code, Outcome string
		Order         struct {
			Items [1]struct{ Tickets []struct{ Ticket int } }
		}
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return fmt.Errorf("%s: status %d: %w", request, status, err)
	}
	for _, issued := range answer.Order.Items[0].Tickets {
		o.tickets = append(o.tickets, issued.Ticket)
	}

	mayBeRefused := outcome == "held"
	switch {
	case mayBeRefused && (answer.Code == eventFull || answer.Code == tooManySeats):
		o.refusal = answer.Code
	case answer.Outcome != outcome, outcome == "booked" && len(o.tickets) != o.seats:
		return fmt.Errorf("%s should have %s %d seats: status %d: %s", request, outcome, o.seats, status, body)
	case outcome == "held" && c.phase.Load() == open:
		c.taken++
		c.take(o.seats)
	}
	return nil
}

// insist sends a write until it is answered, also after the sale has closed: the audit needs each outcome. A buyer
// who is locked out goes on with a new connection.
func (c *client) insist(request caller.Request) (status int, body []byte, err error) {
	began := time.Now()
	for attempt := 1; time.Since(began) < patience; attempt++ {
		if status, body, err = c.conn.Do(request); err != nil {
			return status, nil, err
		}

		c.count(&c.attempts, status)
		if !caller.TurnedAway(status) {
			c.latencies = append(c.latencies, time.Since(began))
			return status, body, nil
		}
		if attempt%LockOut == 0 {
			c.lockedOut = true
			c.conn.Close()
		}
	}
	return status, nil, fmt.Errorf("%s was turned away for %v: status %d: %s", request, patience, status, body)
}
