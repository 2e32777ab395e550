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
	id, _ := dems.ParseEventID("TORM100531")
	item := dems.Item{Event: dems.EventKey{Type: dems.Seminar, ID: id}, Seats: 1}
	o := order{number: "1", customer: user("TORC0009"), items: []dems.Item{item}, holdSeconds: 600}

	synctest.Test(t, func(t *testing.T) {
		for proxy := range cutproxy.Every(t) {
			proxy.FrontEnd = cutproxy.NewFrontEnd(t)
			api, err := client.New(client.Config{
				Endpoints: []string{"http://127.0.0.1"}, User: user(webshop), RoundTripper: proxy,
			})
			if err != nil {
				t.Fatal(err)
			}

			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			sent := 0
			o.progress = new(progress)
			err = checkout(ctx, api, o)
			if err == nil {
				err = sendTickets(ctx, api, o, func(dems.Position, dems.TicketBody) { sent++ })
			}
			if err != nil || ctx.Err() != nil || sent != 1 {
				t.Errorf("%v: %v, %v, %d tickets", proxy, err, ctx.Err(), sent)
			}
			cancel()
		}
	})
}
