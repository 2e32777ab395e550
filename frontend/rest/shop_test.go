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

func TestShopIsServedLikeAllItsCustomers(t *testing.T) {
	for user, want := range map[string]int{"TORS:web": 2 * inProgress.One, "TORM:web": admission.Limits[admission.Served].One} {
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
			for range 2 * inProgress.One {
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

func TestShopLeavesRoomForOthers(t *testing.T) {
	h := newRESTTest(new(restFake))
	ofShop := takeShare(h, admission.Streams, webShop)
	if left := takeShare(h, admission.Streams, admission.Caller{Name: "MTLC0001"}); ofShop != 56 || left != 8 {
		t.Errorf("after %d streams of a shop, another user gets %d", ofShop, left)
	}

	takeShare(h, admission.Requests, webShop)
	expectStatus(t, h, validCalls["bookEvent"], 201)
}
