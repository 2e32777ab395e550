package load

import (
	"fmt"
	"testing"

	"dems"
)

func TestSale(t *testing.T) {
	for _, batch := range []bool{false, true} {
		t.Run(fmt.Sprint("batch=", batch), func(t *testing.T) {
			_, frontEnd, config := startCluster(t)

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
	_, _, config := startCluster(t)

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

// TestSaleOfPlaces sells twice, and keeps only the second event with its plan.
func TestSaleOfPlaces(t *testing.T) {
	_, _, config := startCluster(t)

	config.Mix, config.IDs, config.Events, config.Places = Sale, OwnIDs, 1, true
	for _, config.Keep = range []bool{false, true} {
		if report, err := Run(t.Context(), config); err != nil || *report.Sold != (Sold{Orders: 300, Seats: 1200}) {
			t.Fatalf("report %+v, %v", report, err)
		}
	}

	api, err := config.connect(config.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()

	plans, places := 0, 0
	_, err = api.Export(t.Context(), func(line dems.ExportLine) error {
		if line.Kind == dems.ExportPlan {
			plans++
		}
		places += line.Places.Len()
		return nil
	})
	if err != nil || plans != 1 || places != 1200 {
		t.Errorf("%d plans and %d taken places are left, %v", plans, places, err)
	}
}
