package main

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/client"
	"dems/test/cutproxy"
)

// TestCheckoutOutlastsCutAnswers fails if the shop misses its booking among the changes, or misreads an answer.
func TestCheckoutOutlastsCutAnswers(t *testing.T) {
	customer, _ := dems.ParseUserID("TORC0009")
	id, _ := dems.ParseEventID("TORM100531")
	o := order{number: "1", customer: customer, event: dems.EventKey{Type: dems.Seminar, ID: id}}

	synctest.Test(t, func(t *testing.T) {
		for proxy := range cutproxy.Every(t) {
			proxy.FrontEnd = cutproxy.NewFrontEnd(t)
			api, err := client.New(client.Config{Endpoints: []string{"http://127.0.0.1"}, User: customer, RoundTripper: proxy})
			if err != nil {
				t.Fatal(err)
			}

			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			err = checkout(ctx, api, o)
			if err == nil {
				err = sendTicket(ctx, api, o)
			}
			if err != nil || ctx.Err() != nil {
				t.Errorf("%v: %v, %v", proxy, err, ctx.Err())
			}
			cancel()
		}
	})
}
