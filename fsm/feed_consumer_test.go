package fsm

import (
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/oracle/ledger"
)

// feedConsumer checks that the change feed is complete. From the changes alone, it rebuilds the state in two ledgers:
// whole starts with the export at the first raise, and recent with the export at the last comparison. A ledger also
// checks the booking rules after every change.
type feedConsumer struct {
	t             testing.TB
	whole, recent *ledger.Ledger
	limit         *int // the monthly limit, or nil for none
}

func newFeedConsumer(t testing.TB, from *Picture) *feedConsumer {
	f := &feedConsumer{t: t, limit: dems.DefaultSettings().MonthlyLimit}
	f.whole, f.recent = f.load(from), f.load(from)
	return f
}

func (f *feedConsumer) load(from *Picture) *ledger.Ledger {
	f.t.Helper()
	l, err := ledger.New(from.LastChange(), slices.Collect(from.Export(allCities)))
	if err != nil {
		f.t.Fatal(err)
	}

	l.SetMonthlyLimit(f.limit)
	return l
}

func (f *feedConsumer) setLimit(limit *int) {
	f.limit = limit
	f.whole.SetMonthlyLimit(limit)
	f.recent.SetMonthlyLimit(limit)
}

func (f *feedConsumer) setTime(now time.Time, settings dems.Settings, level uint8) {
	for _, l := range []*ledger.Ledger{f.whole, f.recent} {
		l.SetTime(now, settings.ClosesWhenOver())
		l.SetClosesAtEnd(settings.ClosesAtEnd())
		l.SetLevel(level)
	}
}

func (f *feedConsumer) follow(fact *cluster.Fact) {
	f.t.Helper()
	change, isChange := fact.Change()
	if !isChange {
		return
	}

	for _, l := range []*ledger.Ledger{f.whole, f.recent} {
		if err := l.Apply(&change); err != nil {
			f.t.Fatalf("%v\n%+v", err, change)
		}
	}
}

// compare compares both ledgers with the export of a picture, and lets the recent one begin there.
func (f *feedConsumer) compare(p *Picture) {
	f.t.Helper()
	export := slices.Collect(p.Export(allCities))
	for _, l := range []*ledger.Ledger{f.whole, f.recent} {
		if differences := l.Differences(export); len(differences) > 0 {
			f.t.Fatalf("at %d the changes do not give the export: %q", p.Index(), differences)
		}
	}

	f.recent = f.load(p)
}
