package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/harmless"
)

// keepSending sends a request every 5 s for more than a minute, and returns whether the alarm is raised then. The alarm
// needs failures that last for over a minute and affect several users; see package failurecount.
func keepSending(h *Handler, request func(number int) *http.Request) (isRaised bool) {
	for number := range 15 {
		func() {
			defer func() { _ = recover() }() // net/http would close the connection
			h.ServeHTTP(httptest.NewRecorder(), request(number))
		}()
		time.Sleep(5 * time.Second)
	}

	recorder := httptest.NewRecorder()
	h.ServeHTTP(recorder, validCalls["allHealthy"].request())
	return recorder.Code != http.StatusOK
}

// asVisitor returns the request of c from one of two users, each with an address of their own.
func (c call) asVisitor(number int) *http.Request {
	c.user = fmt.Sprintf("TORC%04d", number%2)
	request := c.request()
	request.RemoteAddr = fmt.Sprintf("192.0.2.%d:1234", number%2)
	return request
}

// The health routes are the exception: their failures never count.
func TestEveryRouteThatFailsRaisesTheAlarm(t *testing.T) {
	ways := map[string]func(ctx context.Context, x *exchange) error{
		"internal":    func(context.Context, *exchange) error { panic("a bug") },
		"unavailable": func(context.Context, *exchange) error { return &dems.Error{Code: dems.Unavailable} },
		"no_majority": func(_ context.Context, x *exchange) error {
			return errors.Join(x.send(), &dems.Error{Code: dems.NoMajority}) // after the status 200
		},
	}

	forEachRoute(t, func(name string, failing *route, _ object) {
		for code, fail := range ways {
			synctest.Test(t, func(t *testing.T) {
				h := newRESTTest(new(restFake), func(c *Config) { c.Now = time.Now })
				// Replace everything that can serve the route with fail. allHealthy has to keep working, because
				// keepSending reads the alarm from it.
				for _, r := range h.routes {
					if r.method == failing.method && r.path == failing.path && name != "allHealthy" {
						r.op, r.join, r.serve = 0, nil, fail
					}
				}

				c := validCalls[name].with(func(c *call) { c.target, _, _ = strings.Cut(c.target, "?") })
				if isRaised := keepSending(h, c.asVisitor); isRaised == failing.health {
					t.Fatalf("%s fails with %s, and the alarm is raised: %t", name, code, isRaised)
				}
				problems := h.overview.cluster.Status(t.Context()).Problems.String()
				if want := failing.method + " " + failing.path + " with " + code; strings.Contains(problems, want) == failing.health {
					t.Errorf("%s fails with %s, and the problems are %q", name, code, problems)
				}

				// A failing route is reported for 13 minutes (failurecount's streakMemory). The alarm then needs a
				// healthy minute to clear.
				time.Sleep(14 * time.Minute)
				h.trouble.assess(t.Context())
				time.Sleep(time.Minute)
				if _, isRaised := h.trouble.assess(t.Context()); isRaised {
					t.Errorf("%s: the alarm has not cleared", name)
				}
			})
		}
	})
}

func TestWhatCountsForTheAlarm(t *testing.T) {
	const body = `{"eventType":"seminar","eventID":"TORM100519"}`
	// These functions return generators of requests for keepSending, which cycle through some customers or tickets.
	book := func(token string, customers int) func(int) *http.Request {
		return func(number int) *http.Request {
			target := fmt.Sprintf("/v1/customers/MTLC%04d/bookings", number%customers)
			return call{method: "POST", target: target, body: body}.withBearer(token).request()
		}
	}
	batchForCustomers := func(customers int) func(int) *http.Request {
		return func(number int) *http.Request {
			line := fmt.Sprintf(`{"op":"bookEvent","customerID":"MTLC%04d",%s`, number%customers, body[1:])
			return call{method: "POST", target: batchPath, contentType: api.LinesType, body: line}.withBearer("shop-token").request()
		}
	}
	abandonWriteAfter := func(patience time.Duration) func(int) *http.Request {
		return func(number int) *http.Request {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(patience, cancel)
			return book("shop-token", 2)(number).WithContext(ctx)
		}
	}

	readTickets := func(tickets int) func(int) *http.Request {
		return func(number int) *http.Request {
			return call{method: "GET", target: fmt.Sprint("/v1/tickets/", 1+number%tickets)}.withBearer("shop-token").request()
		}
	}
	abandonReadAfter := func(patience time.Duration) func(int) *http.Request {
		return func(number int) *http.Request {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(patience, cancel)
			return readTickets(2)(number).WithContext(ctx)
		}
	}

	type answer = func(context.Context, dems.Command) (frontend.Reply, error)
	result := func(code dems.Code) answer {
		return func(context.Context, dems.Command) (frontend.Reply, error) {
			return frontend.Reply{Result: dems.Result{Code: code}}, nil
		}
	}
	hang := func(ctx context.Context, _ dems.Command) (frontend.Reply, error) {
		<-ctx.Done()
		return frontend.Reply{}, &dems.Error{Code: dems.Indeterminate}
	}
	shed := func(context.Context, dems.Command) (frontend.Reply, error) {
		return frontend.Reply{}, harmless.Mark(&dems.Error{Code: dems.Unavailable})
	}

	// A client that disconnects counts as a timeout if it has waited for 2 s on a write (writePatience), or until the
	// last second of the 10 s deadline on a read. The nodes return RateLimited when they hold back a kind of command
	// that has repeatedly triggered a bug.
	for name, test := range map[string]struct {
		request   func(int) *http.Request
		answer    answer
		wantAlarm bool
	}{
		"a bug for the customers of a shop":        {request: book("shop-token", 2), answer: result(dems.CommandFailed), wantAlarm: true},
		"customers who are held back":              {request: book("shop-token", 2), answer: result(dems.RateLimited), wantAlarm: true},
		"a bug for one customer of a shop":         {request: book("shop-token", 1), answer: result(dems.CommandFailed), wantAlarm: false},
		"one customer who names others":            {request: book("customer-token", 2), answer: result(dems.CommandFailed), wantAlarm: false},
		"a sold-out event":                         {request: book("shop-token", 2), answer: result(dems.EventFull), wantAlarm: false},
		"timeouts":                                 {request: book("shop-token", 2), answer: hang, wantAlarm: true},
		"clients that leave":                       {request: abandonWriteAfter(time.Second), answer: hang, wantAlarm: false},
		"clients that give up on writes that hang": {request: abandonWriteAfter(3 * time.Second), answer: hang, wantAlarm: true},
		"a bug for the tickets of several guests":  {request: readTickets(2), answer: result(dems.Internal), wantAlarm: true},
		"a bug for one ticket":                     {request: readTickets(1), answer: result(dems.Internal), wantAlarm: false},
		"a shop that gives up on reads that hang":  {request: abandonReadAfter(9900 * time.Millisecond), answer: hang, wantAlarm: true},
		"a shop that leaves a read early":          {request: abandonReadAfter(3 * time.Second), answer: hang, wantAlarm: false},
		"load shedding":                            {request: book("shop-token", 2), answer: shed, wantAlarm: false},
		"invalid tokens":                           {request: book("forged-token", 2), wantAlarm: false},
		"an identity provider that is down":        {request: book("provider-down", 1), wantAlarm: true},
		"forged keys of a provider that is up":     {request: book("provider-up", 2), wantAlarm: false},
		"a bug in the lines of a batch":            {request: batchForCustomers(2), answer: result(dems.CommandFailed), wantAlarm: true},
		"lines that are held back":                 {request: batchForCustomers(2), answer: result(dems.RateLimited), wantAlarm: true},
		"lines that time out":                      {request: batchForCustomers(2), answer: hang, wantAlarm: true},
		"lines that are shed":                      {request: batchForCustomers(2), answer: shed, wantAlarm: false},
		"a bug for one customer's lines of batch":  {request: batchForCustomers(1), answer: result(dems.CommandFailed), wantAlarm: false},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newRESTTest(&restFake{answer: test.answer}, func(c *Config) {
				c.Now = time.Now
				c.Verify = func(token string) (access.Identity, error) {
					switch token {
					case "provider-down":
						return access.Identity{}, access.ErrKeysNotFetched
					case "provider-up":
						return access.Identity{}, harmless.Mark(access.ErrKeysNotFetched)
					}
					return verify(token)
				}
			})
			if got := keepSending(h, test.request); got != test.wantAlarm {
				t.Errorf("%s: the alarm is raised: %t", name, got)
			}
		})
	}
}

// Uptime monitors may append a parameter, such as a Unix time, to bypass caches.
func TestHealthRoutesIgnoreUnknownParameters(t *testing.T) {
	h := newRESTTest(new(restFake))
	for _, path := range []string{"/livez", "/readyz", "/healthz/all"} {
		for _, query := range []string{"x=1", "x=1&x=2", "1767225600", "a=%zz;b"} {
			recorder := httptest.NewRecorder()
			h.ServeHTTP(recorder, call{method: "GET", target: path + "?" + query}.request())
			if recorder.Code != http.StatusOK {
				t.Errorf("%s?%s: status %d", path, query, recorder.Code)
			}
		}
	}
}
