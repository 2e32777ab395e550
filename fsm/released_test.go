package fsm

import "testing"

// TestReleasedRefusalOfRevocations pins the limit on revocations and the message for exceeding it, as released versions
// have them. test/frozen pins the other rejections by replaying a log, but this one would take 65,537 entries.
func TestReleasedRefusalOfRevocations(t *testing.T) {
	h := newHarness(t)
	if h.machine.limits.revocations != 65536 {
		t.Errorf("the limit is %d", h.machine.limits.revocations)
	}

	h.machine.limits.revocations = 2
	h.revoke("MTLC0001", upToNow)
	h.revoke("MTLC0002", upToNow)
	if got := h.revoke("MTLC0003", upToNow); got != "2 revocations are in force, and none of them may be forgotten" {
		t.Errorf("refused with %q", got)
	}
}
