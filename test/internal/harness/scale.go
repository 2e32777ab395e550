//go:build linux

package harness

import (
	"testing"
	"time"

	"dems/test/testscale"
)

// Pace is the least time between the requests of one client. At the short scale, clients leave most of
// the processors to other tests.
var Pace = testscale.Of(50*time.Millisecond, 0)

// AloneIfMeasured runs a test in parallel with others, except at full scale, where its times count.
func AloneIfMeasured(t *testing.T) {
	if !testscale.Full {
		t.Parallel()
	}
}
