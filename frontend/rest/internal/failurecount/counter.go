// Package failurecount counts the server failures that clients receive, and decides when they need an operator. It knows
// nothing about their causes, and starts no goroutine.
//
// Two patterns need an operator. In a series, failures for several users continue for over a minute, whatever else
// succeeds meanwhile. In a streak, every valid request to one route fails, however rare such requests are.
package failurecount

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/api"
	"dems/internal/harmless"
	"dems/internal/trouble"
)

const (
	// leastWait is how long a request must have waited for its Unavailable error to count as a timeout.
	leastWait = time.Second
	// maxNamedRoutes is the most routes that Failing lists by name.
	maxNamedRoutes = 4
)

// Anybody is the user for a failure that can't be attributed to one person. Each such failure counts as affecting a
// different user.
const Anybody = ""

// UserOf returns a string that identifies the person whom command affects. command.By must be set. The result is only
// compared with others, and is never shown, so it may contain a ticket code.
func UserOf(command *dems.Command) string {
	caller := command.By
	switch {
	case caller.IsCustomer(): // even if the request specifies another customer
		return caller.String()
	case command.Customer != dems.UserID{}:
		return command.Customer.String()
	case caller.IsShop() || caller.IsDoor():
		// Treat each ticket as a different guest. All of the caller's requests without a ticket count as one user.
		return fmt.Sprint(caller, command.Ticket, [len(command.Code)]byte(command.Code))
	}
	return caller.String()
}

// Counter counts the failures of one front end. It is safe for concurrent use.
type Counter struct {
	deadline time.Duration // of a request
	epoch    time.Time     // the origin for Route.answered

	mu       sync.Mutex
	routes   []*Route
	series   series
	episode  Episode
	outageAt time.Time // when the front end last knew that it could not write
}

// NewCounter returns a counter for requests that time out after deadline.
func NewCounter(deadline time.Duration) *Counter {
	// An epoch in the past keeps a route that was never used from looking as if it had just been answered.
	return &Counter{deadline: deadline, epoch: time.Now().Add(-deadline)}
}

// Route counts the responses of one route. A success takes no lock unless it ends a streak.
type Route struct {
	counter  *Counter
	name     string
	answered atomic.Int64 // the time from Counter.epoch to the last success, or to the last rejection by the nodes
	inStreak atomic.Bool

	// Counter.mu guards the rest.
	streak   streak
	failedAt time.Time
	codes    []string // of the recent failures, as Response.describe returns them
}

// Route adds a route with a name such as "GET /v1/events".
func (c *Counter) Route(name string) *Route {
	c.mu.Lock()
	defer c.mu.Unlock()

	r := &Route{counter: c, name: name}
	c.routes = append(c.routes, r)
	return r
}

// Response is what a client has received for a request, or for one line of a batch.
type Response struct {
	Code     dems.Code
	Cause    error         // the front end's error; nil if Code is the result of the nodes
	Waited   time.Duration // for the response
	IsReplay bool          // Code is the stored result for an idempotency key that was used before
	// IsUnverified is set if the token couldn't be verified, because the keys of its identity provider are missing.
	IsUnverified bool
}

func (r *Response) isServerFailure() bool {
	// The nodes return RateLimited only while they reject a kind of command that has repeatedly triggered a bug. The
	// front end's own load limits return it too, but with a Cause.
	isHeldBack := r.Code == dems.RateLimited && r.Cause == nil
	has5xx := r.Code != dems.OK && api.StatusOf(r.Code) >= http.StatusInternalServerError
	return has5xx || isHeldBack || r.Code == dems.CommandFailed
}

// describe returns the error code of a server failure, with an explanation if the code alone would mislead.
func (r *Response) describe() string {
	switch {
	case r.IsUnverified:
		return r.Code.String() + " (the keys of an identity provider cannot be fetched)"
	case r.Code == dems.RateLimited:
		return r.Code.String() + " (held back because of a bug)"
	}
	return r.Code.String()
}

// Note counts a response. It calls user only for a server failure.
func (r *Route) Note(response Response, user func() string) {
	switch {
	case response.Code == dems.OK && !response.IsReplay:
		r.noteAnswer()
		if r.inStreak.Load() {
			r.endStreak()
		}
	case harmless.Is(response.Cause):
	case response.isServerFailure():
		r.noteFailure(&response, user())
	case response.Cause == nil:
		// A rejection by the booking rules, or a replayed result, shows that requests reach the nodes. During a rush on
		// a sold-out event, rejections are the only such evidence. But neither shows that a valid new request would
		// avoid a bug, so a streak continues.
		r.noteAnswer()
	default:
		// The front end has rejected an invalid request, which says nothing about valid ones.
	}
}

func (r *Route) noteAnswer() { r.answered.Store(int64(time.Since(r.counter.epoch))) }

func (r *Route) endStreak() {
	r.counter.mu.Lock()
	defer r.counter.mu.Unlock()

	r.streak = streak{}
	r.inStreak.Store(false)
}

func (r *Route) noteFailure(response *Response, user string) {
	c, now := r.counter, time.Now()

	// Ignore a timeout if the nodes have answered another request on this route within the last deadline, because the
	// cluster is then only overloaded. This also ignores the Indeterminate errors of a leader's crash, which can occur
	// after a much shorter wait.
	hasWaitedForNodes := response.Code == dems.Unavailable && response.Waited >= leastWait && !response.IsUnverified
	isTimeout := hasWaitedForNodes || response.Code == dems.Indeterminate
	if isTimeout && now.Sub(c.epoch)-time.Duration(r.answered.Load()) < c.deadline {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	needsMajority := response.Code == dems.Unavailable || response.Code == dems.Indeterminate || response.Code == dems.NoMajority
	if needsMajority && now.Sub(c.outageAt) < c.deadline+trouble.NoteInterval {
		return // see NoteOutage; the request may have begun before the outage ended
	}

	// Start a new episode if the previous one is over. It includes any earlier failures in this route's streak.
	if now.Sub(c.episode.Last) >= seriesGap && c.failingLocked(now) == nil {
		c.episode = Episode{First: cmp.Or(r.streak.beganAt, now), Count: r.streak.count}
	}
	c.episode.Last = now
	c.episode.Count++

	c.series.add(user, now)
	r.streak.add(user, now)
	r.inStreak.Store(true)

	if now.Sub(r.failedAt) > streakMemory {
		r.codes = nil
	}
	if code := response.describe(); !slices.Contains(r.codes, code) {
		r.codes = append(r.codes, code)
	}
	r.failedAt = now
}

// NoteOutage records that the front end currently can't write. That is reported as a separate problem, whose alarm
// delay allows for rebooting a single server, and which clears as soon as the nodes are back. The failures that it
// explains are therefore not counted here. During an outage, NoteOutage must be called at least every
// trouble.NoteInterval.
func (c *Counter) NoteOutage() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outageAt = time.Now()
}

// Failing lists the routes whose failures need an operator, with their error codes. It returns "" if there are none.
func (c *Counter) Failing() string {
	c.mu.Lock()
	defer c.mu.Unlock()

	var failing []string
	for _, r := range c.failingLocked(time.Now()) {
		failing = append(failing, r.name+" with "+strings.Join(r.codes, " or "))
	}
	if len(failing) > maxNamedRoutes {
		failing = append(failing[:maxNamedRoutes], fmt.Sprintf("%d more", len(failing)-maxNamedRoutes))
	}
	return strings.Join(failing, ", ")
}

func (c *Counter) failingLocked(now time.Time) (failing []*Route) {
	for _, r := range c.routes {
		isInSeries := c.series.isLasting(now) && now.Sub(r.failedAt) < seriesGap
		if isInSeries || r.streak.isLasting(now) {
			failing = append(failing, r)
		}
	}
	return failing
}

// Episode describes failures that belong together, for the log.
type Episode struct {
	First, Last time.Time
	Count       int
}

// Episode returns the latest failures, which include those that Failing reports.
func (c *Counter) Episode() Episode {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.episode
}

// Problems returns the problem RequestsFailing, or nothing.
func (c *Counter) Problems() []cluster.Problem {
	failing := c.Failing()
	if failing == "" {
		return nil
	}
	return []cluster.Problem{cluster.Problemf(cluster.RequestsFailing,
		"Requests keep failing for several users: %s. Check its log and the nodes' logs, and run demsctl incidents.", failing)}
}
