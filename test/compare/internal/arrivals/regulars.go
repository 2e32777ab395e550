package arrivals

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"time"

	"dems/internal/wait"
)

const tonightPath = "/v1/events/seminar/TOR:tonight"

var ticketCode = regexp.MustCompile(`"code":"\w+"`)

// regulars are an online shop and a door scanner, which work for another event. Their orders keep the log growing, so
// every poll of a waiting page also has to read that customer's changes.
type regulars struct {
	conn       *conn
	shop, door string // tokens
	guests     int
}

// Latencies are those of the shop's orders and the door's scans, sorted.
type Latencies struct{ Orders, Scans []time.Duration }

// during sells and scans one ticket after another while work runs. pause is the time between two guests.
func (r *regulars) during(ctx context.Context, pause time.Duration, work func()) (took Latencies, err error) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for err == nil {
			if err = r.serveGuest(&took); !wait.For(ctx, pause) {
				return
			}
		}
	}()

	work()
	cancel()
	<-done
	slices.Sort(took.Orders)
	slices.Sort(took.Scans)
	return took, err
}

func (r *regulars) serveGuest(took *Latencies) error {
	r.guests++
	began := time.Now()
	sold, err := r.conn.ask(http.MethodPut, fmt.Sprintf("/v1/customers/TORC:guest-%d/orders/1", r.guests), r.shop,
		`{"items":[{"eventType":"seminar","eventID":"TOR:tonight","seats":1}]}`)
	took.Orders = append(took.Orders, time.Since(began))
	if err != nil {
		return err
	}

	began = time.Now()
	_, err = r.conn.ask(http.MethodPost, tonightPath+"/check-ins", r.door, fmt.Sprintf("{%s}", ticketCode.Find(sold)))
	took.Scans = append(took.Scans, time.Since(began))
	return err
}
