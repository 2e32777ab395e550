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
	// leastWait is how long a request has to wait until its Unavailable counts as a timeout.
	leastWait = time.Second
	// maxNamedRoutes is how many routes the problem lists.
	maxNamedRoutes = 4
)

// Anybody stands for the user of a request that could be anybody's. Such failures are treated as if they were all for
// different users.
const Anybody = ""

// UserOf returns whom command concerns, given its sender in command.By. The result is only compared, and never shown.
func UserOf(command *dems.Command) string {
	caller := command.By
	switch {
	case caller.IsCustomer(): // whomever the request names
		return caller.String()
	case command.Customer != dems.UserID{}:
		return command.Customer.String()
	case caller.IsShop() || caller.IsDoor():
		// Each ticket is another guest's. Without a ticket, this is the same for all requests of the caller.
		return fmt.Sprint(caller, command.Ticket, [len(command.Code)]byte(command.Code))
	}
	return caller.String()
}

// Counter counts the failures of one front end. It is safe for concurrent use.
type Counter struct {
	deadline time.Duration // of a request
	epoch    time.Time     // Route.answered counts from it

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
	IsReplay bool          // Code is the stored result of an earlier request
	// IsUnverified says that the request has not got past authentication, because the keys of its issuer are missing.
	IsUnverified bool
}

func (r *Response) isServerFailure() bool {
	// The nodes return RateLimited only for commands that they hold back because of a bug.
	isHeldBack := r.Code == dems.RateLimited && r.Cause == nil
	has5xx := r.Code != dems.OK && api.StatusOf(r.Code) >= http.StatusInternalServerError
	return has5xx || isHeldBack || r.Code == dems.CommandFailed
}

// describe returns the code of a server failure, and explains it where it would mislead.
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
		// A rejection by the booking rules shows that requests reach the nodes, and in a sold-out rush nothing else
		// does. But like a replay, it does not show that a new request would get past a bug, so a streak continues.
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

	// Timeouts between answers come from a rush. The outcome of a write can also be unknown after a much shorter wait,
	// if the leader has just died. Looking back for a whole deadline covers both.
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

// NoteOutage notes that the front end cannot write now. That problem has its own delay, which allows for the reboot of a
// single server, and it clears as soon as the nodes are back. So the failures that it explains are not counted again.
// During an outage, NoteOutage has to be called at least every trouble.NoteInterval.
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
