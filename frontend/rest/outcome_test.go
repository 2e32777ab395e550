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

// keepSending sends a request every 5 s for more than a minute, and returns whether the alarm is raised then.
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

func TestEveryRouteThatFailsRaisesTheAlarm(t *testing.T) {
	ways := map[string]func(ctx context.Context, x *exchange) error{
		"internal":    func(context.Context, *exchange) error { panic("a bug") },
		"unavailable": func(context.Context, *exchange) error { return &dems.Error{Code: dems.Unavailable} },
		"no_majority": func(_ context.Context, x *exchange) error {
			return errors.Join(x.send(), &dems.Error{Code: dems.NoMajority}) // after the status 200
		},
	}

	walk(t, func(name string, failing *route, _ object) {
		for code, fail := range ways {
			synctest.Test(t, func(t *testing.T) {
				h := newRESTTest(new(restFake), func(c *Config) { c.Now = time.Now })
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
	book := func(token string, customers int) func(int) *http.Request {
		return func(number int) *http.Request {
			target := fmt.Sprintf("/v1/customers/MTLC%04d/bookings", number%customers)
			return call{method: "POST", target: target, body: body}.bearing(token).request()
		}
	}
	stream := func(customers int) func(int) *http.Request {
		return func(number int) *http.Request {
			line := fmt.Sprintf(`{"op":"bookEvent","customerID":"MTLC%04d",%s`, number%customers, body[1:])
			return call{method: "POST", target: batchPath, contentType: api.LinesType, body: line}.bearing("shop-token").request()
		}
	}
	leaveAfter := func(patience time.Duration) func(int) *http.Request {
		return func(number int) *http.Request {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(patience, cancel)
			return book("shop-token", 2)(number).WithContext(ctx)
		}
	}

	scan := func(tickets int) func(int) *http.Request {
		return func(number int) *http.Request {
			return call{method: "GET", target: fmt.Sprint("/v1/tickets/", 1+number%tickets)}.bearing("shop-token").request()
		}
	}
	lookUp := func(patience time.Duration) func(int) *http.Request {
		return func(number int) *http.Request {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(patience, cancel)
			return scan(2)(number).WithContext(ctx)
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

	for name, test := range map[string]struct {
		request func(int) *http.Request
		answer  answer
		want    bool
	}{
		"a bug for the customers of a shop":        {book("shop-token", 2), result(dems.CommandFailed), true},
		"customers who are held back":              {book("shop-token", 2), result(dems.RateLimited), true},
		"a bug for one customer of a shop":         {book("shop-token", 1), result(dems.CommandFailed), false},
		"one customer who names others":            {book("customer-token", 2), result(dems.CommandFailed), false},
		"a sold-out event":                         {book("shop-token", 2), result(dems.EventFull), false},
		"timeouts":                                 {book("shop-token", 2), hang, true},
		"clients that leave":                       {leaveAfter(time.Second), hang, false},
		"clients that give up on writes that hang": {leaveAfter(3 * time.Second), hang, true},
		"a bug for the tickets of several guests":  {scan(2), result(dems.Internal), true},
		"a bug for one ticket":                     {scan(1), result(dems.Internal), false},
		"a shop that gives up on reads that hang":  {lookUp(9900 * time.Millisecond), hang, true},
		"a shop that leaves a read early":          {lookUp(3 * time.Second), hang, false},
		"load shedding":                            {book("shop-token", 2), shed, false},
		"invalid tokens":                           {book("forged-token", 2), nil, false},
		"an identity provider that is down":        {book("provider-down", 1), nil, true},
		"forged keys of a provider that is up":     {book("provider-up", 2), nil, false},
		"a bug in the lines of a batch":            {stream(2), result(dems.CommandFailed), true},
		"lines that are held back":                 {stream(2), result(dems.RateLimited), true},
		"lines that time out":                      {stream(2), hang, true},
		"lines that are shed":                      {stream(2), shed, false},
		"a bug for one customer's lines of batch":  {stream(1), result(dems.CommandFailed), false},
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
			if got := keepSending(h, test.request); got != test.want {
				t.Errorf("%s: the alarm is raised: %t", name, got)
			}
		})
	}
}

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
