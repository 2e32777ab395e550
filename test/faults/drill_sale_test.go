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

// runSaleDrill runs the drill on-sale, which has to pass and to sell every seat. At the full scale, the drill has its
// default size, and customers and seats are only lower bounds.
func runSaleDrill(c *harness.DevCluster, customers, seats int, more ...string) *report.Report {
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

	// The first round kills the leader, which causes an election. The second makes a node wrong, which is convicted.
	if len(r.Rounds) != 2 || r.Rounds[0].ElectMS == 0 || r.Rounds[1].ConvictMS == 0 {
		c.T.Errorf("%+v", r.Rounds)
	}
	return r
}

// TestDrillOnSale sells orders on a cluster that demands tokens, and scans the tickets at two front ends.
func TestDrillOnSale(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir(), "DEMSD_AUTH=true", harness.DefaultElectionTimeout)
	const customers, seats = 600, 200
	r := runSaleDrill(c, customers, seats, "--endpoint", c.StartFrontEnd("fe2").URL)

	sale := r.Sale
	// Each ticket is scanned twice and admitted once. Some customers join a waiting list, or release a hold or let it
	// expire.
	if sale.Scans != 2*sale.Seats || sale.Admitted != sale.Seats || sale.Joined == 0 || sale.Released == 0 || sale.Expired == 0 {
		t.Errorf("%+v", *sale)
	}

	ticketCode := regexp.MustCompile(`\b[A-Z2-7]{26}\b`)
	for _, name := range r.Kept { // the drill's report files
		if kept, err := os.ReadFile(name); err != nil || ticketCode.Match(kept) {
			t.Errorf("%s has the code of a ticket, or cannot be read: %v", name, err)
		}
	}
}
