package rest

import (
	"context"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
)

// A shop sends the requests of many customers, so it has higher limits. Each user sends twice as many requests as an
// ordinary caller may have in progress. All of the shop's (TORS) reach the cluster at once, but few of the manager's
// (TORM).
func TestShopIsServedLikeAllItsCustomers(t *testing.T) {
	for user, want := range map[string]int{"TORS:web": 2 * requestLimit.One, "TORM:web": admission.Limits[admission.Served].One} {
		synctest.Test(t, func(t *testing.T) {
			var arrived atomic.Int32
			release := make(chan struct{})
			h := newRESTTest(&restFake{answer: func(_ context.Context, command dems.Command) (frontend.Reply, error) {
				arrived.Add(1)
				<-release
				return agreed(command), nil
			}})

			var requests sync.WaitGroup
			order := validCalls["putOrder"].with(func(c *call) { c.user = user })
			for range 2 * requestLimit.One {
				requests.Go(func() { h.ServeHTTP(httptest.NewRecorder(), order.request()) })
			}
			synctest.Wait()

			if got := int(arrived.Load()); got != want {
				t.Errorf("%d requests of %s are served at once, want %d", got, user, want)
			}
			close(release)
			requests.Wait()
		})
	}
}

// admission.Limits allows 64 streams, of which a shop may take 56.
func TestShopLeavesRoomForOthers(t *testing.T) {
	h := newRESTTest(new(restFake))
	ofShop := occupyShare(h, admission.Streams, webShop)
	if left := occupyShare(h, admission.Streams, admission.Caller{Name: "MTLC0001"}); ofShop != 56 || left != 8 {
		t.Errorf("after %d streams of a shop, another user gets %d", ofShop, left)
	}

	occupyShare(h, admission.Requests, webShop)
	expectStatus(t, h, validCalls["bookEvent"], 201)
}
