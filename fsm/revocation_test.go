package fsm

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

const day = 24 * time.Hour

// upToNow makes harness.revoke cover everything that has been issued so far.
const upToNow time.Duration = 0

// revoke revokes the credentials that were issued to subject before h.now plus after. It returns why that was rejected,
// or "".
func (h *harness) revoke(subject string, after time.Duration) string {
	h.t.Helper()
	return h.apply(cluster.Entry{Kind: cluster.RevocationEntry, Revocation: cluster.Revocation{
		Subject: subject, Before: h.now.Add(after), By: "operator/alice",
	}}).Refused
}

// revoked lists the revocations, each as its subject and the day of its cutoff, counted from h.now.
func (h *harness) revoked() string {
	h.t.Helper()
	answer := h.machine.Query(&cluster.Query{Kind: cluster.RevocationsQuery})
	list, err := cluster.DecodeRevocations(answer.Result)
	if err != nil || answer.Version != h.machine.NewestRevocation() {
		h.t.Fatalf("version %d, not %d: %v", answer.Version, h.machine.NewestRevocation(), err)
	}
	text := ""
	for _, r := range list {
		text += fmt.Sprintf("%s %d, ", r.Subject, r.Before.Sub(h.now)/day)
	}
	return text
}

// TestRevocationsOutlastRevokedCredentials shows that a revocation is kept until all the credentials that it revokes
// have expired, and a day longer. That is 90 + 1 days for the tokens of users and operators, and 730 + 1 days for the
// certificates of servers.
func TestRevocationsOutlastRevokedCredentials(t *testing.T) {
	h := newHarness(t)
	for _, step := range []struct {
		subject string
		day     int
		want    string
	}{
		{"MTLC0001", 0, "MTLC0001 0, "},
		{"node/n4", 1, "MTLC0001 0, node/n4 1, "},
		{"operator/alice", 91, "MTLC0001 0, node/n4 1, operator/alice 91, "},
		{"node/n4", 0, "MTLC0001 0, node/n4 1, operator/alice 91, "}, // the later cutoff stays
		{"frontend/fe2", 92, "frontend/fe2 92, node/n4 1, operator/alice 91, "},
		{"TORM0001", 732, "TORM0001 732, frontend/fe2 92, node/n4 1, "},
		{"TORM0001", 733, "TORM0001 733, frontend/fe2 92, "},
	} {
		if refused := h.revoke(step.subject, time.Duration(step.day)*day); refused != "" || h.machine.NewestRevocation() != h.index {
			t.Fatalf("%s on day %d: %q, the newest is at %d", step.subject, step.day, refused, h.machine.NewestRevocation())
		}
		if got := h.revoked(); got != step.want {
			t.Errorf("%s on day %d: %s; want %s", step.subject, step.day, got, step.want)
		}
	}
}

// TestFullRevocationListRefusesNewSubject shows that no revocation is dropped for a new one. A
// subject that is in the list can be revoked again.
func TestFullRevocationListRefusesNewSubject(t *testing.T) {
	h := newHarness(t)
	h.machine.limits.revocations = 2
	for _, subject := range []string{"MTLC0001", "MTLC0002"} {
		if refused := h.revoke(subject, upToNow); refused != "" {
			t.Fatalf("%s: %q", subject, refused)
		}
	}
	newest := h.machine.NewestRevocation()
	if refused := h.revoke("MTLC0003", upToNow); refused == "" || h.machine.NewestRevocation() != newest {
		t.Errorf("a third one of two is accepted, or the newest has changed: %q", refused)
	}
	if refused := h.revoke("MTLC0001", day); refused != "" || h.revoked() != "MTLC0001 1, MTLC0002 0, " {
		t.Errorf("revoked again: %q, %s", refused, h.revoked())
	}
	// By day 100, the other two are more than 91 days old, and are dropped.
	if refused := h.revoke("MTLC0003", 100*day); refused != "" || h.revoked() != "MTLC0003 100, " {
		t.Errorf("after all others: %q, %s", refused, h.revoked())
	}
}

// TestACommandFromTheFutureEndsNoRevocation has a front end whose clock is ten years ahead.
func TestACommandFromTheFutureEndsNoRevocation(t *testing.T) {
	h := newHarness(t)
	h.revoke("MTLC0001", upToNow)
	late := add("TORM0001", "seminar", "TORM100519", 3)
	late.Time = h.now.AddDate(10, 0, 0)
	h.want(dems.OK, late)
	h.revoke("MTLC0002", day)
	if got := h.revoked(); got != "MTLC0001 0, MTLC0002 1, " {
		t.Errorf("%s", got)
	}
}

// TestRevocationsSurviveRestore writes and restores a state, and begins a new cluster with it.
func TestRevocationsSurviveRestore(t *testing.T) {
	h := newHarness(t)
	h.revoke("MTLC0001", upToNow)
	h.revoke("node/n4", day)
	want, newest := h.machine.Revocations(), h.machine.NewestRevocation()
	h.startFromBackup()
	for name, m := range map[string]*Machine{"new cluster": h.machine, "restored": restoredFrom(t, h.machine)} {
		if got := m.Revocations(); !slices.Equal(got, want) || m.NewestRevocation() != newest {
			t.Errorf("%s: %v, the newest at %d", name, got, m.NewestRevocation())
		}
	}
}

// TestSnapshotKeepsItsRevocations changes the machine after a snapshot was taken.
func TestSnapshotKeepsItsRevocations(t *testing.T) {
	h := newHarness(t)
	h.revoke("MTLC0001", upToNow)
	s, digest := h.machine.Snapshot(), h.machine.Digest()
	h.revoke("MTLC0001", day)
	h.revoke("MTLC0002", day)
	if s.Recompute() != digest || s.Digest() != digest {
		t.Error("a later revocation changes the snapshot")
	}
}
