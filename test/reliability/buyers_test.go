//go:build linux

package reliability

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"dems"
	"dems/client"
	"dems/internal/wait"
	"dems/test/internal/harness"
)

const (
	// buyerCount gives each of three front ends some buyers.
	buyerCount = 6
	// longestWait is how long an order may take while a server drops all packets.
	longestWait = 5 * time.Second
)

// sale simulates customers who order seats at the domain, whichever servers it points to. They use the Go client with
// its defaults.
type sale struct {
	t       *testing.T
	network *network
	token   string // a manager's

	mu           sync.Mutex
	sold         []dems.UserID
	tickets      []printedTicket // one for each of sold
	lastCustomer int
}

// printedTicket is a ticket whose order was acknowledged.
type printedTicket struct {
	code string
	at   time.Time
}

// signIn gets a manager's token from a sign-in link that it creates on d.
func (s *sale) signIn(d *debian) {
	_, link, _ := strings.Cut(d.run("demsctl token --user BRSM:maria --link", "https://"+domain), "#token=")
	s.token = strings.Fields(link)[0]
}

func (s *sale) connect() *client.Client {
	manager, _ := dems.ParseUserID("BRSM:maria")
	api, err := client.New(client.Config{
		Endpoints: []string{"https://" + domain}, User: manager, RootCAs: s.network.authority.Roots,
		Token: func(dems.UserID) (string, error) { return s.token, nil },
	})
	harness.MustSucceed(s.t, err)
	return api
}

func (s *sale) order(api *client.Client) error { return s.orderUntil(s.t.Context(), api) }

// orderUntil orders a seat for a new customer, and gives up when ctx is done.
func (s *sale) orderUntil(ctx context.Context, api *client.Client) error {
	s.mu.Lock()
	s.lastCustomer++
	customer, _ := dems.ParseUserID(fmt.Sprint("BRSC:guest-", s.lastCustomer))
	s.mu.Unlock()

	fair, _ := dems.ParseEventID("BRS:fair")
	items := []dems.Item{{Event: dems.EventKey{Type: dems.Seminar, ID: fair}, Seats: 1}}
	const holdSeconds = 0 // books immediately
	result, err := api.PutOrder(ctx, customer, "fair", items, holdSeconds)
	if err != nil {
		return fmt.Errorf("the order of %s at %s: %w", customer, time.Now().Format(time.TimeOnly), err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.sold = append(s.sold, customer)
	s.tickets = append(s.tickets, printedTicket{code: fmt.Sprint(result.Order.Items[0].Tickets[0].Code), at: time.Now()})
	return nil
}

// during keeps ordering from before work starts until after it returns. No order may fail or be lost. It returns the
// time that the slowest order took.
func (s *sale) during(title string, work func()) time.Duration {
	s.t.Helper()
	var buyers errgroup.Group
	defer buyers.Wait() // if work ends the test
	selling, stop := context.WithCancel(s.t.Context())
	defer stop()

	before, longest := len(s.sold), make([]time.Duration, buyerCount)
	for i := range buyerCount {
		api := s.connect()
		harness.MustSucceed(s.t, s.order(api))
		buyers.Go(func() (err error) {
			defer api.Close()
			for isSelling := true; isSelling && err == nil; {
				isSelling = wait.For(selling, 200*time.Millisecond) // one more order follows the end of the work
				began := time.Now()
				err = s.order(api)
				longest[i] = max(longest[i], time.Since(began))
			}
			return err
		})
	}

	work()
	stop()
	if err := buyers.Wait(); err != nil {
		s.t.Fatalf("%s: %v", title, err)
	}
	s.expectSold(s.sold[before:])
	s.t.Logf("%s: %d orders, none failed or lost; the longest took %v", title, len(s.sold)-before,
		slices.Max(longest).Round(10*time.Millisecond))
	return slices.Max(longest)
}

// expectSold expects the cluster to have the orders of customers.
func (s *sale) expectSold(customers []dems.UserID) {
	s.t.Helper()
	api := s.connect()
	defer api.Close()

	var readers errgroup.Group
	readers.SetLimit(32)
	for _, customer := range customers {
		readers.Go(func() error {
			_, err := api.GetOrder(s.t.Context(), customer, "fair")
			return err
		})
	}
	harness.MustSucceed(s.t, readers.Wait())
}
