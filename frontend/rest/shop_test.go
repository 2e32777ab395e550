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
	"dems/frontend/rest/internal/batch"
	"dems/frontend/rest/internal/places"
)

func TestShopIsServedLikeAllItsCustomers(t *testing.T) {
	for user, want := range map[string]int32{"TORS:web": 2 * places.MaxOfOne, "TORM:web": places.MaxServedOfOne} {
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
			for range 2 * places.MaxOfOne {
				requests.Go(func() { h.ServeHTTP(httptest.NewRecorder(), order.request()) })
			}
			synctest.Wait()

			if got := arrived.Load(); got != want {
				t.Errorf("%d requests of %s are served at once, want %d", got, user, want)
			}
			close(release)
			requests.Wait()
		})
	}
}

func TestShopLeavesRoomForOthers(t *testing.T) {
	h := newRESTTest(new(restFake))
	shop, streams := userIdentity("TORS:web").User, 0
	for h.batches.streams.Enter(shop) == nil {
		streams++
	}
	if err := h.batches.streams.Enter(montrealer); err != nil || streams != batch.MaxStreamsOfShop {
		t.Errorf("after %d streams of a shop, another user gets %v", streams, err)
	}

	for h.admission.places.TakeForMany(shop.String(), reservedPlaces) != nil {
	}
	expectStatus(t, h, validCalls["bookEvent"], 201)
}
