package rest

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/frontend"
)

// Stray white space and letter case are normalized in requests that add a node or a city.
func TestChangesAsPeopleTypeThem(t *testing.T) {
	var got cluster.Change
	h := newRESTTest(&restFake{change: func(change cluster.Change) (cluster.Changed, error) {
		got = change
		return cluster.Changed{Index: 812, Created: true}, nil
	}})

	_, body := send(t, h, call{method: "PUT", target: "/v1/cluster/nodes/N4%20", body: `{"address":" [::1]:7004\r"}`})
	if got.Kind != cluster.PutNode || got.Node != "n4" || got.Address != "[::1]:7004" {
		t.Errorf("%+v: %s", got, body)
	}

	response, body := send(t, h, call{method: "PUT", target: "/v1/cities/que", body: `{"name":" Québec\u00a0 City\n"}`})
	if response.StatusCode != http.StatusCreated || body != `{"outcome":"created","city":"QUE","name":"Québec City"}` {
		t.Errorf("%d %s", response.StatusCode, body)
	}
}

// laggingFake is a front end that learns of Vancouver only by a read, which takes 10 ms.
type laggingFake struct {
	restFake
	standing       frontend.Standing
	added, learned atomic.Bool // the cluster has Vancouver; the front end knows that
	reads          atomic.Int32
}

// These are the values of frontend.Standing.InTouch.
const withMajority, withoutMajority = true, false

func newLaggingFake(inTouch bool) *laggingFake {
	return &laggingFake{standing: frontend.Standing{Level: cluster.Floor, InTouch: inTouch}}
}

func (f *laggingFake) Standing() frontend.Standing { return f.standing }

func (f *laggingFake) Cities(ctx context.Context) (dems.Cities, bool) {
	cities, known := f.restFake.Cities(ctx)
	if f.learned.Load() {
		cities = append(cities, dems.NamedCity{City: dems.City{'V', 'A', 'N'}, Name: "Vancouver"})
	}
	return cities, known
}

func (f *laggingFake) FreshCities(ctx context.Context) (dems.Cities, error) {
	f.reads.Add(1)
	if !f.standing.InTouch {
		<-ctx.Done()
		return nil, &dems.Error{Code: dems.Unavailable}
	}

	added := f.added.Load()
	time.Sleep(10 * time.Millisecond)
	f.learned.Store(added)
	cities, _ := f.Cities(ctx)
	return cities, nil
}

// verify rejects the token of a user in Vancouver while that city is unknown, as access.Verifier does.
func (f *laggingFake) verify(string) (access.Identity, error) {
	if !f.learned.Load() {
		return userIdentity("VANC0001"), &dems.Error{Code: dems.Unauthenticated}
	}
	return userIdentity("VANC0001"), nil
}

var inVancouver = call{method: "GET", target: "/v1/events/seminar/VANM100519", user: "TORM0001"}

func expectStatus(t *testing.T, h *Handler, c call, want int) {
	t.Helper()
	if response, body := send(t, h, c); response.StatusCode != want {
		t.Errorf("%s: %d %s, want %d", c.target, response.StatusCode, body, want)
	}
}

func TestNewCityWorksAtOnce(t *testing.T) {
	for _, test := range []struct {
		call
		before int // the status before the city is added
	}{
		{inVancouver, 400},
		{call{method: "GET", target: "/v1/events/seminar", user: "vanm0001"}, 400},
		{call{method: "GET", target: "/v1/customers/VANC0001/bookings", user: "TORM0001"}, 400},
		{call{method: "GET", target: "/v1/events?city=van"}, 400},
		{call{method: "GET", target: "/v1/logs/VAN"}, 404},
		{validCalls["getIdentity"].withBearer("token"), 401},
	} {
		synctest.Test(t, func(t *testing.T) {
			fake, config := newLaggingFake(withMajority), Config{}
			if test.headers != nil { // the call has a token
				config.Verify = fake.verify
			}
			h := NewHandler(fake, config)

			expectStatus(t, h, test.call, test.before)
			fake.added.Store(true)
			expectStatus(t, h, test.call, http.StatusOK)
		})
	}
}

// Requests with an unknown city share one read of the cities, but not one that began before they arrived.
func TestUnknownCitiesShareOnlyLaterReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := newLaggingFake(withMajority)
		h := NewHandler(fake, Config{})
		// Neither a known city nor a malformed ID causes a read.
		expectStatus(t, h, validCalls["getEvent"], http.StatusOK)
		expectStatus(t, h, call{method: "GET", target: "/v1/events/seminar/VANX1", user: "TORM0001"}, 400)

		var requests sync.WaitGroup
		requests.Go(func() { expectStatus(t, h, inVancouver, http.StatusBadRequest) })
		synctest.Wait()
		fake.added.Store(true)
		for range 7 { // with the first, the 8 that admission.Served lets one caller run at once
			requests.Go(func() { expectStatus(t, h, inVancouver, http.StatusOK) })
		}
		requests.Wait()

		if reads := fake.reads.Load(); reads != 2 {
			t.Errorf("%d reads, want one before the city was added and one after", reads)
		}
	})
}

// An unknown city might just have been added.
func TestUnknownCityWithoutMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		expectStatus(t, NewHandler(newLaggingFake(withoutMajority), Config{}), inVancouver, 503)
	})
}

// A front end that doesn't know the cities yet advises checking its flag --nodes, but only if it can't reach a
// majority.
func TestUnconfirmedMembersNameTheFlag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for inTouch, wantMentions := range map[bool]int{withoutMajority: 1, withMajority: 0} {
			fake := newLaggingFake(inTouch)
			fake.citiesUnknown, fake.checks = true, []frontend.Check{{Name: "cities", Err: context.DeadlineExceeded}}
			h := NewHandler(fake, Config{})

			for _, name := range []string{"bookEvent", "browseEvents", "getCityLog", "ready"} {
				response, body := send(t, h, validCalls[name])
				if response.StatusCode != http.StatusServiceUnavailable || strings.Count(body, "--nodes") != wantMentions {
					t.Errorf("%s, in touch %t: %d %s", name, inTouch, response.StatusCode, body)
				}
			}
		}
	})
}
