//go:build linux

package reliability

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
)

// BenchmarkContactStall times the searches, and the backup, that visit every contact. It also reports the slowest booking
// during them, and during pauses of the same length. BenchmarkContacts in package fsm measures the memory.
//
//	go test ./test/reliability -run '^$' -bench ContactStall -benchtime 10x
func BenchmarkContactStall(b *testing.B) {
	b.Setenv("DEMSD_SNAPSHOT_INTERVAL", "1h") // a Raft snapshot has its own cost

	for _, contacts := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint(contacts), func(b *testing.B) {
			c, ctx := newBenchCluster(b), b.Context()
			c.storeContacts(contacts)
			event := c.addEvent("other", 1)
			farFuture := dems.Date{Year: 99, Month: 12, Day: 31}

			for _, search := range []struct {
				name string
				run  func() (any, error)
			}{
				{"few-matches", func() (any, error) { return c.api.SearchContacts(ctx, "cote guest4710") }},
				{"all-match", func() (any, error) { return c.api.SearchContacts(ctx, "example") }},
				{"tickets", func() (any, error) { return c.api.SearchTickets(ctx, "cote") }},
				{"prunable", func() (any, error) { return c.api.PrunableContacts(ctx, farFuture, dems.UserID{}) }},
				{"backup", func() (any, error) { return c.api.MeasureBackup(ctx) }},
			} {
				b.Run(search.name, func(b *testing.B) { c.bookDuringSearches(b, event, search.run) })
			}
		})
	}
}

// storeContacts stores count contacts, with names in four scripts.
func (c *benchCluster) storeContacts(count int) {
	const perRequest = 500
	names := []string{"Zoë Côté", "Anna Smith", "Пётр Чайковский", "山田 太郎", "Νίκος Παπαδόπουλος"}

	for first := 0; first < count; first += perRequest {
		var writes []dems.ContactWrite
		for i := first; i < min(count, first+perRequest); i++ {
			writes = append(writes, dems.ContactWrite{
				Customer: dems.UserID{City: c.city, Role: dems.Customer, Name: fmt.Sprintf("guest-%016x", i)},
				Name:     names[i%len(names)],
				Email:    fmt.Sprint("guest", i, "@example.org"),
				SignIn:   new(true),
			})
		}
		if _, err := c.api.WriteContacts(c.b.Context(), writes); err != nil {
			c.b.Fatal(err)
		}
		if _, err := c.api.GetContact(c.b.Context(), writes[len(writes)-1].Customer); err != nil {
			c.b.Fatalf("the last contact of a request is not stored: %v", err)
		}
	}
}

func (c *benchCluster) bookDuringSearches(b *testing.B, event dems.EventKey, search func() (any, error)) {
	var searchTimes []time.Duration
	var slowestBeside, slowestAlone time.Duration
	for b.Loop() {
		stop, began := c.keepBooking(event), time.Now()
		_, err := search()
		took := time.Since(began)
		slowestBeside = max(slowestBeside, stop())
		if err != nil {
			b.Fatal(err)
		}
		searchTimes = append(searchTimes, took)

		// The front end delays the manager's next search by twice the time of this one. The two pauses cover that delay.
		stop = c.keepBooking(event)
		time.Sleep(took)
		slowestAlone = max(slowestAlone, stop())
		time.Sleep(took)
	}

	slices.Sort(searchTimes)
	b.ReportMetric(searchTimes[len(searchTimes)/2].Seconds()*1000, "search-median-ms")
	b.ReportMetric(slices.Max(searchTimes).Seconds()*1000, "search-max-ms")
	b.ReportMetric(slowestBeside.Seconds()*1000, "beside-max-ms")
	b.ReportMetric(slowestAlone.Seconds()*1000, "alone-max-ms")
}
