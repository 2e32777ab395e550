package fsm

import "testing"

// TestReleasedRefusalOfRevocations has the one refusal that the log in test/frozen lacks, because it
// needs a small limit.
func TestReleasedRefusalOfRevocations(t *testing.T) {
	h := newHarness(t)
	if h.machine.limits.revocations != 65536 {
		t.Errorf("the limit is %d", h.machine.limits.revocations)
	}

	h.machine.limits.revocations = 2
	h.revoke("MTLC0001", 0)
	h.revoke("MTLC0002", 0)
	if got := h.revoke("MTLC0003", 0); got != "2 revocations are in force, and none of them may be forgotten" {
		t.Errorf("refused with %q", got)
	}
}
