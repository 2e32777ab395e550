package rest

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"dems"
	"dems/frontend"
)

func withID(c call, id string) call {
	return c.with(func(c *call) { c.headers = append(c.headers, requestIDHeader, id) })
}

// Every response has a request ID, even after a panic or for an unknown path. A valid ID from the client is kept, and
// any other is replaced by a unique one.
func TestRequestIDs(t *testing.T) {
	h := newRESTTest(&restFake{answer: func(context.Context, dems.Command) (frontend.Reply, error) { panic("a bug") }})
	generated := map[string]bool{}
	for _, c := range []call{validCalls["live"], validCalls["bookEvent"], {method: "GET", target: "/nowhere"}} {
		// An ID must be printable ASCII, with at most 128 bytes. The first one has the form of a load balancer's trace
		// ID.
		for given, isKept := range map[string]bool{"Root=1-5e1b:a/b": true, "": false, "é": false, strings.Repeat("a", 129): false} {
			response, _ := send(t, h, withID(c, given))
			got := response.Header.Get(requestIDHeader)
			if (got == given) != isKept || got == "" || generated[got] {
				t.Errorf("%s with %q has the ID %q", c.target, given, got)
			}
			generated[got] = !isKept
		}
	}
}

// The access log has one line per request, whatever the logger's level. It never contains a ticket code or a token.
func TestLinesOfTheAccessLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		h := newRESTTest(new(restFake), withTokens, func(c *Config) {
			c.AccessLog, c.Logger = true, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
		})

		response, _ := send(t, h, withID(validCalls["bookEvent"].withBearer("customer-token"), "order-17"))
		for _, want := range []string{"id=order-17 ", "by=MTLC0001 ", "status=201 ", "sequence=" + response.Header.Get("Dems-Sequence") + " "} {
			if !strings.Contains(log.String(), want) {
				t.Errorf("no %q in %s", want, &log)
			}
		}

		// These IDs have 26 letters, as many as a ticket code, but must not be hidden.
		for _, id := range []string{"TOR:the-nutcracker-ballet-gala", "TORC:Alexandra.Richardson-Lee"} {
			if forLog(id) != id {
				t.Errorf("%s is taken for a ticket's code", id)
			}
		}

		code, token := dems.TicketCode{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}.String(), "eyJhbGciOiJFZERTQSJ9.e30.c2lnbmF0dXJl"
		targets := []string{
			"/v1/tickets/" + code, "/v1/tickets/" + strings.ToLower(code[:13]+"-"+code[13:]) + "/place", "/t/ticket-" + code + "-1.png",
			"/v1/customers/MTLC0001/orders/" + code, "/t/ticket:" + code + ".png", "/scan:" + strings.ToLower(code) + ":1",
			"/TOR:" + code, "/TORC:" + code + "-2",
			"/v1/events?q=" + code, "/v1/events?access_token=" + token, "/%23token=" + token, "/a%0Amsg=forged",
		}
		for _, target := range targets {
			send(t, h, withID(call{method: "GET", target: target}.withBearer("customer-token"), "scan "+code))
		}
		synctest.Wait()

		// There is a line for the booking, and one for each target. None has half a code, or the "eyJ" that begins a
		// token.
		text := strings.ToUpper(log.String())
		if strings.Count(text, "\n") != 1+len(targets) || strings.Contains(text, code[:13]) || strings.Contains(text, "EYJ") {
			t.Errorf("the log has:\n%s", &log)
		}
	})
}
