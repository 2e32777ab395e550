//go:build linux

package reliability

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// shop receives a venue's webhooks. It fails the test if a change arrives again with another webhook-id header, because
// a real shop could not recognise that as a duplicate.
type shop struct {
	t   *testing.T
	url string

	mu  sync.Mutex
	ids map[webhook]string // the webhook-id of each change
}

// webhook identifies a change, even across a restore.
type webhook struct{ ID, Time, CustomerID string }

func startShop(t *testing.T) *shop {
	listener, err := net.Listen("tcp", testAddress+":0")
	harness.MustSucceed(t, err)
	s := &shop{t: t, url: "http://" + listener.Addr().String(), ids: make(map[webhook]string)}
	server := &http.Server{Handler: s}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return s
}

func (s *shop) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var change webhook
	if err := json.NewDecoder(request.Body).Decode(&change); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	id := request.Header.Get("webhook-id")
	if earlier, isKnown := s.ids[change]; isKnown && earlier != id {
		s.t.Errorf("the shop got %+v as %s, and again as %s", change, earlier, id)
	}
	s.ids[change] = id
}

// awaitOrder waits for a webhook about customer.
func (s *shop) awaitOrder(customer string) {
	harness.Eventually(s.t, time.Minute, "the shop gets a webhook", func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		for change := range s.ids {
			if change.CustomerID == customer {
				return nil
			}
		}
		return fmt.Errorf("none of %d is about %s", len(s.ids), customer)
	})
}
