// Package peer puts the least REST before another store that a rush and its audit need. It checks tokens, and caches
// the page of events for as long as DEMS does. It turns nobody away: requests wait for the store.
package peer

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const pageLifetime = 200 * time.Millisecond

// Store keeps events and orders. It is safe for concurrent use.
type Store interface {
	AddEvent(ctx context.Context, id string, event Event) error
	// Put holds or books a new order, or books one that is held. It returns an Answer as JSON, and the same again for
	// the same sender and key.
	Put(ctx context.Context, order Order) (answer string, err error)
	// Stock returns the counters of each category, and under "" those of the event.
	Stock(ctx context.Context, event string) (map[string]Stock, error)
	Seats(ctx context.Context, event string) ([]Seat, error)
	Close()
}

// Event is an event as a manager adds it.
type Event struct {
	Date                       string
	Capacity, SeatsPerCustomer int
	Categories                 map[string]int
}

// Order has one item.
type Order struct {
	Sender, Key, Customer, ID string
	Item
	HoldSeconds int
}

// Item is some seats of one category.
type Item struct {
	EventID, Category string
	Seats             int
}

// Answer has the code of a refusal, or an outcome.
type Answer struct {
	Code, Outcome string
	Items         json.RawMessage
}

// Stock has the seats that exist, and those that are booked or held.
type Stock struct{ Capacity, Taken int }

// Seat is a line of a guest list. A held seat has no ticket.
type Seat struct {
	CustomerID string `json:"customerID"`
	OrderID    string `json:"orderID"`
	Category   string `json:"category"`
	Ticket     int    `json:"ticket,omitempty"`
}

type server struct {
	store  Store
	key    ed25519.PublicKey
	tokens sync.Map // those that were checked, with their *jwt.RegisteredClaims

	mu       sync.Mutex
	event    string // the one that was added last, and the only one on the page
	page     json.RawMessage
	pageRead time.Time // when the last reading began
}

// route returns the status and the body of an answer. An error means that the store has not answered.
type route func(r *http.Request, user string) (status int, body any, err error)

// NewHandler serves a store to those whose tokens the key has signed.
func NewHandler(store Store, key ed25519.PublicKey) http.Handler {
	s := &server{store: store, key: key}
	mux := http.NewServeMux()
	// The roles are the letters in user IDs: customer, manager and shop.
	mux.Handle("GET /v1/events", s.allow("CMS", s.browse))
	mux.Handle("GET /v1/events/{type}/{event}", s.allow("MS", s.getEvent))
	mux.Handle("PUT /v1/customers/{customer}/orders/{order}", s.allow("CMS", s.putOrder))
	mux.Handle("PUT /v1/types/{type}", s.allow("M", ignoreType))
	mux.Handle("PUT /v1/events/{type}/{event}", s.allow("M", s.addEvent))
	mux.Handle("GET /v1/events/{type}/{event}/bookings", s.allow("M", s.guestList))
	return mux
}

type object = map[string]any

func refuse(status int, code string) (int, any, error) { return status, object{"code": code}, nil }

func roleOf(user string) string { return user[len("TOR"):len("TORC")] }

func (s *server) allow(roles string, serve route) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, body, err := refuse(http.StatusUnauthorized, "unauthenticated")
		if user, isKnown := s.identify(r); isKnown && strings.Contains(roles, roleOf(user)) {
			status, body, err = serve(r, user)
		}
		if err != nil {
			status, body = http.StatusServiceUnavailable, object{"code": "unavailable", "detail": err.Error()}
		}

		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		if encoded, ok := body.(json.RawMessage); ok {
			_, _ = w.Write(encoded) // fails if the client is gone
		} else {
			_ = json.NewEncoder(w).Encode(body)
		}
	})
}

// identify checks the signature of each token once.
func (s *server) identify(r *http.Request) (user string, isKnown bool) {
	token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	if checked, ok := s.tokens.Load(token); ok {
		claims := checked.(*jwt.RegisteredClaims)
		return claims.Subject, time.Now().Before(claims.ExpiresAt.Time)
	}

	claims := new(jwt.RegisteredClaims)
	_, err := jwt.ParseWithClaims(token, claims, func(*jwt.Token) (any, error) { return s.key, nil },
		jwt.WithValidMethods([]string{"EdDSA"}), jwt.WithExpirationRequired())
	if err != nil || len(claims.Subject) < len("TORC") {
		return "", false
	}
	s.tokens.Store(token, claims)
	return claims.Subject, true
}

func ignoreType(*http.Request, string) (int, any, error) { return http.StatusOK, object{}, nil }

func (s *server) addEvent(r *http.Request, _ string) (int, any, error) {
	var event Event
	if json.NewDecoder(r.Body).Decode(&event) != nil {
		return refuse(http.StatusBadRequest, "malformed_request")
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.event, s.page = r.PathValue("event"), nil
	return http.StatusCreated, object{}, s.store.AddEvent(r.Context(), s.event, event)
}

// counts are the seats of an event or a category. Polls get only those that are available.
type counts struct {
	Available  int               `json:"available"`
	Booked     int               `json:"booked,omitempty"`
	Held       int               `json:"held,omitempty"`
	ByCategory map[string]counts `json:"byCategory,omitempty"`
}

// count returns the counts of an event. It tells booked from held seats only if it has the number of those held.
func (s *server) count(ctx context.Context, event string, held map[string]int) (counts, error) {
	stocks, err := s.store.Stock(ctx, event)
	all := make(map[string]counts, len(stocks))
	for category, stock := range stocks {
		c := counts{Available: stock.Capacity - stock.Taken}
		if held != nil {
			c.Booked, c.Held = stock.Taken-held[category], held[category]
		}
		all[category] = c
	}

	total := all[""]
	delete(all, "")
	total.ByCategory = all
	return total, err
}

func (s *server) getEvent(r *http.Request, _ string) (int, any, error) {
	event, err := s.count(r.Context(), r.PathValue("event"), nil)
	return http.StatusOK, object{"event": event}, err
}

// browse lets one request renew an old page, while the others still get that.
func (s *server) browse(r *http.Request, _ string) (int, any, error) {
	s.mu.Lock()
	id, page := s.event, s.page
	isDue := page == nil || time.Since(s.pageRead) >= pageLifetime
	if isDue {
		s.pageRead = time.Now()
	}
	s.mu.Unlock()
	if !isDue {
		return http.StatusOK, page, nil
	}

	event, err := s.count(r.Context(), id, nil)
	if err != nil {
		return 0, nil, err
	}
	page, err = json.Marshal(object{"events": []counts{event}})

	s.mu.Lock()
	defer s.mu.Unlock()
	s.page = page
	return http.StatusOK, page, err
}

// guestList has all booked or all held seats on one page.
func (s *server) guestList(r *http.Request, _ string) (int, any, error) {
	seats, err := s.store.Seats(r.Context(), r.PathValue("event"))
	if err != nil {
		return 0, nil, err
	}

	var listed []Seat
	held, wantsHeld := map[string]int{}, r.FormValue("state") == "held"
	for _, seat := range seats {
		isHeld := seat.Ticket == 0
		if isHeld {
			held[""]++
			held[seat.Category]++
		}
		if isHeld == wantsHeld {
			listed = append(listed, seat)
		}
	}

	event, err := s.count(r.Context(), r.PathValue("event"), held)
	return http.StatusOK, object{"event": event, "bookings": listed}, err
}

func (s *server) putOrder(r *http.Request, user string) (int, any, error) {
	order := Order{Sender: user, Key: r.Header.Get("Idempotency-Key"), Customer: r.PathValue("customer"), ID: r.PathValue("order")}
	if roleOf(user) == "C" && user != order.Customer {
		return refuse(http.StatusForbidden, "forbidden_customer")
	}

	var body struct {
		Items       []Item
		HoldSeconds int
	}
	if json.NewDecoder(r.Body).Decode(&body) != nil || len(body.Items) != 1 || body.Items[0].Seats < 0 || order.Key == "" {
		return refuse(http.StatusBadRequest, "malformed_request")
	}
	order.Item, order.HoldSeconds = body.Items[0], body.HoldSeconds
	order.Seats = cmp.Or(order.Seats, 1)

	stored, err := s.store.Put(r.Context(), order)
	if err != nil {
		return 0, nil, err
	}
	var answer Answer
	if err := json.Unmarshal([]byte(stored), &answer); err != nil {
		return 0, nil, err
	}
	if answer.Code != "" {
		return refuse(http.StatusConflict, answer.Code)
	}
	return http.StatusOK, object{"outcome": answer.Outcome, "order": object{"orderID": order.ID, "items": answer.Items}}, nil
}
