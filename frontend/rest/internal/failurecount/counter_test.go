package failurecount

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/internal/harmless"
)

const requestDeadline = 10 * time.Second

// Each character of a story is one response or pause. Responses are to PUT /orders unless noted otherwise.
//
//	.  ,  ;   a pause of 2 s, 25 s, 5 minutes
//	a  b      a bug fails a request of Ann, of Bob
//	B         a bug fails Bob's GET /events
//	h  i      the nodes hold back a request of Ann, of Bob, because of an earlier bug
//	t  u      a request of Ann, of Bob times out
//	k  l      a request of Ann, of Bob has an unknown outcome, because the leader was killed
//	?         a failure for an unidentified user
//	+  *      a success, a success of GET /events
//	p         a replayed success
//	-  x      a rejection because the event is full, because the request is malformed
//	s  r      the front end sheds load with 503, with 429
//	!         the front end notes that it can't write, which is reported as another problem
//
// Two patterns are a problem. In a series, failures alternate between users for over a minute, with no pause of a minute.
// In a streak, one route fails at least three times without a success, for several users and over more than a minute. A
// streak is reported for 13 minutes. A timeout doesn't count if the nodes have answered on its route within the deadline.
func TestPatterns(t *testing.T) {
	times := strings.Repeat
	for name, test := range map[string]struct {
		story       string
		wantProblem bool
	}{
		"a series between successes":         {story: times("a+.b+.", 16), wantProblem: true}, // 16 × 4 s is just over a minute
		"a slow series":                      {story: times("a+,,b+,,", 2), wantProblem: true},
		"a series across routes":             {story: times("a+.B.", 16), wantProblem: true},
		"a series of customers held back":    {story: times("h+.i+.", 16), wantProblem: true},
		"a series without users":             {story: times("?+.", 32), wantProblem: true},
		"a series that has ended":            {story: times("a+.b+.", 16) + ",,,", wantProblem: false},
		"one burst":                          {story: times("a.b.", 14), wantProblem: false}, // 14 × 4 s is just under a minute
		"two short bursts":                   {story: times("a.b.", 3) + ",,+" + times("a.b.", 3), wantProblem: false},
		"one customer":                       {story: times("a.", 100), wantProblem: false},
		"one customer after a burst":         {story: times("a.b.", 12) + times("a.", 100), wantProblem: false},
		"rare failures between successes":    {story: times("a+;b+;", 5) + "a", wantProblem: false},
		"a quiet day":                        {story: "a;a;b", wantProblem: true},
		"a quiet day with retries":           {story: "aaaa;;;;bbbb", wantProblem: true},
		"a quiet day with rejections":        {story: "a-x;b-x;a-x", wantProblem: true},
		"a quiet day with replays":           {story: "ap;bp;ap", wantProblem: true},
		"customers who retry in turn":        {story: times(times("a+,", 3)+times("b+,", 3), 2) + "a", wantProblem: true},
		"two failures on a quiet day":        {story: "a;b", wantProblem: false},
		"a quiet day with a success":         {story: "a;b;a+", wantProblem: false},
		"a quiet day on two routes":          {story: "a;B;a", wantProblem: false},
		"a quiet day, ten minutes on":        {story: "a;b;a;;", wantProblem: true},
		"a quiet day, fifteen minutes on":    {story: "a;b;a;;;", wantProblem: false},
		"timeouts":                           {story: times("t.u.", 20), wantProblem: true},
		"timeouts beside another route":      {story: times("t*.u*.", 20), wantProblem: true},
		"timeouts between successes":         {story: times("+t.+u.", 20), wantProblem: false},
		"timeouts in a sold-out rush":        {story: times("-t.-u.", 20), wantProblem: false},
		"timeouts between invalid requests":  {story: times("xt.xu.", 20), wantProblem: true},
		"ten leader kills":                   {story: times("+.kl..+..", 10), wantProblem: false},
		"load shedding":                      {story: times("s.r.", 40), wantProblem: false},
		"failures in a known outage":         {story: times("!t.u.", 60), wantProblem: false},
		"bugs in a known outage":             {story: times("!a.b.", 16), wantProblem: true},
		"failures long after a known outage": {story: "!," + times("t.u.", 20), wantProblem: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			counter := NewCounter(requestDeadline)
			play(counter, test.story)
			if got := counter.Problems(); (got != nil) != test.wantProblem {
				t.Errorf("%s: got %v", name, got)
			}
		})
	}
}

// play reports the responses in story to counter. TestPatterns explains the characters.
func play(counter *Counter, story string) {
	orders, events := counter.Route("PUT /orders"), counter.Route("GET /events")
	frontEndError := func(code dems.Code, waited time.Duration) Response {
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
		'x': {orders, "eve", frontEndError(dems.MalformedRequest, 0)},
		'a': {orders, "ann", Response{Code: dems.CommandFailed}},
		'b': {orders, "bob", Response{Code: dems.CommandFailed}},
		'B': {events, "bob", frontEndError(dems.Internal, 0)},
		'h': {orders, "ann", Response{Code: dems.RateLimited}},
		'i': {orders, "bob", Response{Code: dems.RateLimited}},
		't': {orders, "ann", frontEndError(dems.Unavailable, requestDeadline)},
		'u': {orders, "bob", frontEndError(dems.Indeterminate, requestDeadline)},
		'k': {orders, "ann", frontEndError(dems.Indeterminate, 0)},
		'l': {orders, "bob", frontEndError(dems.Indeterminate, 0)},
		'?': {orders, Anybody, frontEndError(dems.Unavailable, 0)},
		's': {orders, Anybody, Response{Code: dems.Unavailable, Cause: harmless.Mark(dems.Unavailable)}},
		'r': {orders, Anybody, frontEndError(dems.RateLimited, 0)},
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
		counter := NewCounter(requestDeadline)
		play(counter, strings.Repeat("a.i.B.", 12))
		want := "PUT /orders with command_failed or rate_limited (held back because of a bug), " +
			"GET /events with internal"
		if got := counter.Failing(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		// 12 × 3 failures, with 35 pauses of 2 s between them.
		if got := counter.Episode(); got.Count != 36 || got.Last.Sub(got.First) != 70*time.Second {
			t.Errorf("got %+v", got)
		}
	})
}
