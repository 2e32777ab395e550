//go:build planted

package frontend

import (
	"testing"
	"time"

	"dems/test/planted"
)

// The planted bug StaleRead makes a front end accept the first answer to a read, however old. This test shows that the
// bug takes effect: the only node that answers is lagging, and lacks an acknowledged booking.
func TestPlantedStaleRead(t *testing.T) {
	defer planted.Plant(planted.StaleRead)()
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.mustSucceed(addEvent(1, 5), immediately)
		h.mustSucceed(book(1, 1), immediately)
		h.wantEvent(h.mustSucceed(getEvent(1), immediately), seatCount{capacity: 5, booked: 1}) // all nodes answer
		h.fake.setLagging(h.node(3), true)
		h.mustSucceed(book(2, 1), immediately)
		h.fake.setReach(h.node(1), hanging)
		h.fake.setReach(h.node(2), hanging)
		h.wantEvent(h.mustSucceed(getEvent(1), time.Second), seatCount{capacity: 5, booked: 1}) // stale: 2 are booked
	})
}
