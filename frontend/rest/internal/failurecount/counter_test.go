package failurecount

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/internal/harmless"
)

// Each character of a story is one response or pause; see play. The pauses are '.' for 2 s, ',' for 25 s and ';' for 5
// minutes.
func TestPatterns(t *testing.T) {
	times := strings.Repeat
	for name, test := range map[string]struct {
		story string
		want  bool
	}{
		"a series between successes":         {times("a+.b+.", 16), true},
		"a slow series":                      {times("a+,,b+,,", 2), true},
		"a series across routes":             {times("a+.B.", 16), true},
		"a series of customers held back":    {times("h+.i+.", 16), true},
		"a series without users":             {times("?+.", 32), true},
		"a series that has ended":            {times("a+.b+.", 16) + ",,,", false},
		"one burst":                          {times("a.b.", 14), false},
		"two short bursts":                   {times("a.b.", 3) + ",,+" + times("a.b.", 3), false},
		"one customer":                       {times("a.", 100), false},
		"one customer after a burst":         {times("a.b.", 12) + times("a.", 100), false},
		"rare failures between successes":    {times("a+;b+;", 5) + "a", false},
		"a quiet day":                        {"a;a;b", true},
		"a quiet day with retries":           {"aaaa;;;;bbbb", true},
		"a quiet day with rejections":        {"a-x;b-x;a-x", true},
		"a quiet day with replays":           {"ap;bp;ap", true},
		"customers who retry in turn":        {times(times("a+,", 3)+times("b+,", 3), 2) + "a", true},
		"two failures on a quiet day":        {"a;b", false},
		"a quiet day with a success":         {"a;b;a+", false},
		"a quiet day on two routes":          {"a;B;a", false},
		"a quiet day, ten minutes on":        {"a;b;a;;", true},
		"a quiet day, fifteen minutes on":    {"a;b;a;;;", false},
		"timeouts":                           {times("t.u.", 20), true},
		"timeouts beside another route":      {times("t*.u*.", 20), true},
		"timeouts between successes":         {times("+t.+u.", 20), false},
		"timeouts in a sold-out rush":        {times("-t.-u.", 20), false},
		"timeouts between invalid requests":  {times("xt.xu.", 20), true},
		"ten leader kills":                   {times("+.kl..+..", 10), false},
		"load shedding":                      {times("s.r.", 40), false},
		"failures in a known outage":         {times("!t.u.", 60), false},
		"bugs in a known outage":             {times("!a.b.", 16), true},
		"failures long after a known outage": {"!," + times("t.u.", 20), true},
	} {
		synctest.Test(t, func(t *testing.T) {
			counter := NewCounter(10 * time.Second)
			play(counter, test.story)
			if got := counter.Problems(); (got != nil) != test.want {
				t.Errorf("%s: got %v", name, got)
			}
		})
	}
}

func play(counter *Counter, story string) {
	orders, events := counter.Route("PUT /orders"), counter.Route("GET /events")
	own := func(code dems.Code, waited time.Duration) Response {
		return Response{Code: code, Cause: &dems.Error{Code: code}, Waited: waited}
	}
	responses := map[rune]struct {
		route    *Route
		user     string
		response Response
	}{
		'+': {orders, "eve", Response{}},
		'*': {events, "eve", Response{}},
		'p': {orders, "eve", Response{IsReplay: true}},
		'-': {orders, "eve", Response{Code: dems.EventFull}},
		'x': {orders, "eve", own(dems.MalformedRequest, 0)},
		'a': {orders, "ann", Response{Code: dems.CommandFailed}},
		'b': {orders, "bob", Response{Code: dems.CommandFailed}},
		'B': {events, "bob", own(dems.Internal, 0)},
		'h': {orders, "ann", Response{Code: dems.RateLimited}},
		'i': {orders, "bob", Response{Code: dems.RateLimited}},
		't': {orders, "ann", own(dems.Unavailable, 10*time.Second)},
		'u': {orders, "bob", own(dems.Indeterminate, 10*time.Second)},
		'k': {orders, "ann", own(dems.Indeterminate, 0)},
		'l': {orders, "bob", own(dems.Indeterminate, 0)},
		'?': {orders, Anybody, own(dems.Unavailable, 0)},
		's': {orders, Anybody, Response{Code: dems.Unavailable, Cause: harmless.Mark(dems.Unavailable)}},
		'r': {orders, Anybody, own(dems.RateLimited, 0)},
	}
	pauses := map[rune]time.Duration{'.': 2 * time.Second, ',': 25 * time.Second, ';': 5 * time.Minute}

	for _, letter := range story {
		if step, isResponse := responses[letter]; isResponse {
			step.route.Note(step.response, func() string { return step.user })
		} else if letter == '!' {
			counter.NoteOutage()
		} else {
			time.Sleep(pauses[letter])
		}
	}
}

func TestFailingListsRoutesAndCodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counter := NewCounter(10 * time.Second)
		play(counter, strings.Repeat("a.i.B.", 12))
		want := "PUT /orders with command_failed or rate_limited (held back because of a bug), " +
			"GET /events with internal"
		if got := counter.Failing(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := counter.Episode(); got.Count != 36 || got.Last.Sub(got.First) != 70*time.Second {
			t.Errorf("got %+v", got)
		}
	})
}
