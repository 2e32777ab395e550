//go:build linux

package faults

import (
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"dems/drill/report"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// sell runs the drill on-sale, which has to pass and to sell every seat. At full scale it has its default size.
func sell(c *harness.DevCluster, customers, seats int, more ...string) *report.Report {
	c.T.Helper()
	deadline := 20 * time.Minute
	if !testscale.Full {
		deadline = 3 * harness.ProgramDeadline
		more = append(more, "--customers", strconv.Itoa(customers), "--seats", strconv.Itoa(seats), "--clients", "16")
	}

	got, r := c.DrillWithin(deadline, "on-sale", append(more, "--rate", "100")...)
	if r == nil {
		c.T.Fatal(got)
	}
	c.T.Logf("seed %d: %s", r.Seed, r.Sale)
	if got.Status != 0 || !r.Passed {
		c.T.Fatalf("exit status %d, %+v\n%s", got.Status, r.Invariants, got.Stderr)
	}

	sale := r.Sale
	if sale.Sold != sale.Seats || sale.Arrived != sale.Customers || sale.Seats < seats || sale.Customers < customers {
		c.T.Errorf("%+v", *sale)
	}
	if len(r.Rounds) != 2 || r.Rounds[0].ElectMS == 0 || r.Rounds[1].ConvictMS == 0 {
		c.T.Errorf("%+v", r.Rounds)
	}
	return r
}

// TestDrillOnSale sells orders on a cluster that demands tokens, and scans the tickets at two front ends.
func TestDrillOnSale(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir(), "DEMSD_AUTH=true")
	r := sell(c, 600, 200, "--endpoint", c.StartFrontEnd("fe2").URL)

	sale := r.Sale
	if sale.Scans != 2*sale.Seats || sale.Admitted != sale.Seats || sale.Joined*sale.Released*sale.Expired == 0 {
		t.Errorf("%+v", *sale)
	}

	code := regexp.MustCompile(`\b[A-Z2-7]{26}\b`)
	for _, name := range r.Kept {
		if kept, err := os.ReadFile(name); err != nil || code.Match(kept) {
			t.Errorf("%s has the code of a ticket, or cannot be read: %v", name, err)
		}
	}
}

func TestDrillOnSaleAtLevel2(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir(), "DEMSD_LEVEL=2")

	sale := sell(c, 600, 30).Sale
	if sale.Joined < testscale.Of(1, sale.Customers/2) || sale.Offers*sale.Expired == 0 || sale.Events != 0 {
		t.Errorf("%+v", *sale)
	}
}
