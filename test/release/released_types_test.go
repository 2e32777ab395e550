//go:build linux

package release

import (
	"path/filepath"
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// TestReleasedShopKeepsTicketTypes has the demsctl of 0.6.0, and so a Go client that knows no ticket types, confirm an
// order with types and put it again with one more seat.
func TestReleasedShopKeepsTicketTypes(t *testing.T) {
	const put = "order put a --customer TORC:ann seminar/TORM100599"

	old, c := filepath.Join(harness.ReleasedPrograms(t, release.Introducing(6)), "demsctl"), harness.StartDev(t, t.TempDir())
	c.Script(harness.Demsctl(),
		"event add seminar/TORM100599 --capacity 9 --seats-per-customer 3 --ticket-types Adult,Child",
		put+"=2 --ticket-types Adult,Child --hold-seconds 600")
	c.Script(old, "order show a --customer TORC:ann", put+"=2", put+"=3")

	shown := c.Script(harness.Demsctl(), "order show a --customer TORC:ann -o json")
	if !strings.Contains(shown, `"state":"booked"`) || !strings.Contains(shown, `"ticketTypes":["Adult","Child",null]`) {
		t.Errorf("the order is %s", shown)
	}
}
