package load

import (
	"testing"

	"dems"
)

// TestOwnIDs runs a load with more customers than short IDs can name, in single requests and in a stream.
func TestOwnIDs(t *testing.T) {
	for _, batch := range []bool{false, true} {
		_, frontEnd, config := startCluster(t)

		config.IDs, config.Customers, config.Mix, config.Batch = OwnIDs, 5_000_000, Mixed, batch
		report, err := Run(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}

		if report.IDs != OwnIDs || report.Operations != 300 || len(report.Refusals)+len(report.Failures) != 0 {
			t.Errorf("report %+v", report)
		}
		if left := countEvents(t, frontEnd); left != 0 {
			t.Errorf("%d events are left", left)
		}
	}
}

func TestOwnEventHasOwnCustomers(t *testing.T) {
	s := &stage{customers: 5_000_000}
	id, _ := dems.ParseEventID("TOR:bench")

	got := s.command(dems.BookEvent, &event{key: dems.KeyOf("seminar", id), first: 4_000_000}, 7)
	if got.Customer.String() != "TORC:bench-4000007" || got.By != got.Customer {
		t.Errorf("%+v", got)
	}
}

func TestWrongIDs(t *testing.T) {
	for ids, customers := range map[IDs]int{"long": 1, ShortIDs: maxCustomers + 1, OwnIDs: maxOwnCustomers + 1} {
		config := Defaults
		config.IDs, config.Customers = ids, customers
		if config.Validate() == nil {
			t.Errorf("%d customers with %s IDs are accepted", customers, ids)
		}
	}
}
