// Package arrivals is the first second of a sale. Each buyer opens a connection with TLS and HTTP/2, looks at the
// events as its Client does, orders one seat with a token of its own, and stays connected. Nobody tries twice.
//
// Meanwhile a shop orders and a door scans, over connections that were open before.
package arrivals

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"time"

	"dems/test/compare/internal/caller"
)

const (
	// spread is the time within which all buyers arrive.
	spread = time.Second
	// regularPause is the time between two guests of the shop and the door.
	regularPause = 20 * time.Millisecond

	sale, tonight = "TOR:sale", "TOR:tonight"
	eventsPath    = "/v1/events/seminar/"
)

var ticketCode = regexp.MustCompile(`"code":"\w+"`)

// Crowd describes the load.
type Crowd struct {
	Buyers    int
	Client    Client
	Silent    int           // connections that come first, and send nothing
	Stalled   int           // connections that come first, and send only their ClientHello
	Distance  time.Duration // the buyers' round trip
	Addresses []string      // HOST:PORT with TLS; the buyers use them in turn
	Office    string        // an http:// URL of the same cluster, for the preparation and the audit
	Signer    caller.Signer
	// Observe calls sale, from whose end to its own return all buyers are still connected.
	Observe func(sale func()) error
}

// Result has sorted durations.
type Result struct {
	Seated, Failed []time.Duration // from each buyer's arrival
	Connecting     time.Duration   // from the first arrival to the end of the last handshake
	Failure        error           // of one buyer who got no seat
	Orders, Scans  []time.Duration // on the open connections
	Interruption   error           // of those
}

// Run lets the crowd arrive, and checks that the cluster has booked what the buyers were told.
func (c *Crowd) Run(ctx context.Context) (result Result, err error) {
	var buyers sync.WaitGroup
	defer buyers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	office, manager := caller.NewConn(ctx, c.Office), c.Signer.Token("TORM0001")
	for event, seats := range map[string]int{sale: c.Buyers, tonight: 100_000} {
		fields := fmt.Sprintf(`{"date":%q,"capacity":%d}`, time.Now().AddDate(0, 0, 1).Format(time.DateOnly), seats)
		if err := office.Ask(caller.NewRequest(http.MethodPut, eventsPath+event, manager, fields), nil); err != nil {
			return result, err
		}
	}

	files, err := c.pageFiles(ctx)
	if err != nil {
		return result, err
	}
	all := c.gather(ctx, &buyers, files)
	regular, err := c.openConnections(ctx)
	if err != nil {
		return result, err
	}
	err = c.Observe(func() {
		selling, end := context.WithCancel(ctx)
		var regulars sync.WaitGroup
		regulars.Go(func() { result.Interruption = c.serveRegulars(selling, regular, &result) })
		release(all)
		buyers.Wait()
		end()
		regulars.Wait()
	})
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return result, err
	}

	result.count(all)
	office.Close() // it may have been idle for too long
	return result, audit(office, manager, &result)
}

// buyer is ready to connect, and waits for its moment.
type buyer struct {
	arrival            chan time.Time
	arrived, connected time.Time
	waited             time.Duration
	err                error
}

// gather starts the buyers, and returns when each has its token and its keys.
func (c *Crowd) gather(ctx context.Context, running *sync.WaitGroup, files [][]string) []buyer {
	all := make([]buyer, c.Buyers)
	var preparing sync.WaitGroup
	defer preparing.Wait()
	preparing.Add(len(all))

	for i := range all {
		b, customer := &all[i], fmt.Sprint("TORC:buyer-", i)
		b.arrival = make(chan time.Time, 1)
		running.Go(func() {
			token, ready := c.Signer.Token(customer), sync.OnceFunc(preparing.Done)
			defer ready()
			conn, err := connect(ctx, c.Addresses[i%len(c.Addresses)], c.Distance, func() {
				ready()
				select {
				case b.arrived = <-b.arrival:
				case <-ctx.Done():
				}
			})
			if err == nil {
				b.connected = time.Now()
				err = c.browse(conn, files, customer, token)
			}
			if err == nil {
				_, err = conn.order(customer, token, sale)
			}
			b.waited, b.err = time.Since(b.arrived), err
		})
	}
	return all
}

// release gives each buyer its moment. The wait counts from then, even if the load is late.
func release(all []buyer) {
	began := time.Now()
	for i := range all {
		moment := began.Add(spread * time.Duration(i) / time.Duration(len(all)))
		time.Sleep(time.Until(moment))
		all[i].arrival <- moment
	}
}

func (c *conn) order(customer, token, event string) ([]byte, error) {
	return c.ask(http.MethodPut, "/v1/customers/"+customer+"/orders/1", token,
		`{"items":[{"eventType":"seminar","eventID":"`+event+`","seats":1}]}`)
}

// openConnections opens the silent and the stalled connections, and returns that of the shop and the door.
func (c *Crowd) openConnections(ctx context.Context) (*conn, error) {
	for i := range c.Silent {
		if _, err := dial(ctx, c.Addresses[i%len(c.Addresses)]); err != nil {
			return nil, err
		}
	}
	for i := range c.Stalled {
		if err := stall(ctx, c.Addresses[i%len(c.Addresses)]); err != nil {
			return nil, err
		}
	}
	regular, err := connect(ctx, c.Addresses[0], 0, func() {})
	if err == nil {
		_, err = regular.ask(http.MethodGet, "/v1/identity", c.Signer.Token("TORS:web"), "")
	}
	return regular, err
}

// serveRegulars sells and scans tickets until ctx ends.
func (c *Crowd) serveRegulars(ctx context.Context, conn *conn, result *Result) error {
	shop, door := c.Signer.Token("TORS:web"), c.Signer.Token("TORD:gate")
	for guest := 0; ctx.Err() == nil; guest++ {
		began := time.Now()
		sold, err := conn.order(fmt.Sprint("TORC:guest-", guest), shop, tonight)
		result.Orders = append(result.Orders, time.Since(began))
		if err != nil {
			return err
		}

		began = time.Now()
		_, err = conn.ask(http.MethodPost, eventsPath+tonight+"/check-ins", door, fmt.Sprintf("{%s}", ticketCode.Find(sold)))
		result.Scans = append(result.Scans, time.Since(began))
		if err != nil {
			return err
		}
		time.Sleep(regularPause)
	}
	return nil
}

func (r *Result) count(all []buyer) {
	for _, b := range all {
		if b.err == nil {
			r.Connecting = max(r.Connecting, b.connected.Sub(all[0].arrived))
			r.Seated = append(r.Seated, b.waited)
		} else {
			r.Failed, r.Failure = append(r.Failed, b.waited), b.err
		}
	}
	for _, durations := range [][]time.Duration{r.Seated, r.Failed, r.Orders, r.Scans} {
		slices.Sort(durations)
	}
}

// audit fails if a seat was promised, and is not booked. A buyer without an answer may have one, too.
func audit(office *caller.Conn, token string, result *Result) error {
	var answer struct{ Event struct{ Booked int } }
	if err := office.Ask(caller.Get(eventsPath+sale, token), &answer); err != nil {
		return err
	}
	if answer.Event.Booked < len(result.Seated) {
		return fmt.Errorf("%d buyers have a seat, and %d are booked", len(result.Seated), answer.Event.Booked)
	}
	return nil
}
