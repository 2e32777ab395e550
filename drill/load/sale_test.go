package load

import (
	"fmt"
	"testing"

	"dems"
	"dems/cluster"
)

func TestSale(t *testing.T) {
	for _, batch := range []bool{false, true} {
		t.Run(fmt.Sprint("batch=", batch), func(t *testing.T) {
			nodes, frontEnd, config := startCluster(t)
			if _, err := nodes.Change(t.Context(), cluster.Change{Kind: cluster.Raise}); err != nil {
				t.Fatal(err)
			}

			config.Mix, config.IDs, config.Batch, config.Shop = Sale, OwnIDs, batch, true
			report, err := Run(t.Context(), config)
			if err != nil {
				t.Fatal(err)
			}
			if len(report.Kinds) != 1 || report.Operations != 300 || *report.Sold != (Sold{Orders: 300, Seats: 1200}) {
				t.Errorf("report %+v, sold %+v", report, report.Sold)
			}
			if left := countEvents(t, frontEnd); left != 0 {
				t.Errorf("%d events are left", left)
			}
		})
	}
}

// TestSaleToFewCustomers has one customer of each of three cities ask 100 times for all the seats that one may have.
func TestSaleToFewCustomers(t *testing.T) {
	nodes, _, config := startCluster(t)
	if _, err := nodes.Change(t.Context(), cluster.Change{Kind: cluster.Raise}); err != nil {
		t.Fatal(err)
	}

	config.Mix, config.Events, config.Customers = Sale, 1, 1
	if config.Validate() == nil {
		t.Error("a sale takes short IDs")
	}

	config.IDs = OwnIDs
	report, err := Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	if report.Refusals[dems.TooManySeats.String()] != 297 || *report.Sold != (Sold{Orders: 3, Seats: 12}) {
		t.Errorf("report %+v, sold %+v", report, report.Sold)
	}
}
