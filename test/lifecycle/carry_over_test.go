package lifecycle

import (
	"io"
	"os"
	"slices"
	"testing"

	"dems/node/offline"
)

// expectLaterRevocations checks which revocations a recovery lists in its backup.
func (v *vault) expectLaterRevocations(cut offline.Cut, want ...string) {
	v.t.Helper()
	recovered, _, err := v.recoverBefore(cut, io.Discard)
	v.must(err)

	var got []string
	for _, r := range recovered.Head.Later.Revocations {
		got = append(got, r.Subject)
	}
	if !slices.Equal(got, want) {
		v.t.Errorf("the backup lists %v, want %v", got, want)
	}
}

func TestRecoveryListsLaterRevocations(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		v := newVault(s)
		original := v.core.Status(s.t.Context()).ID.String()
		v.saveBackup()
		v.revoke("operator/earlier")
		v.bookAndSaveLog()
		moment := offline.Cut{Index: v.after + 1}

		v.revoke("operator/backed-up")
		s.must(os.Remove(v.saveLog()))
		v.saveBackup()
		v.revoke("frontend/fe9")
		v.saveLog()
		v.expectLaterRevocations(moment, "operator/backed-up", "frontend/fe9")

		v.book(v.core)
		v.practiseRestore(v.takeBackup(), v.booked)
		v.revoke("operator/successor")
		v.saveLog()
		v.request.History = original
		v.expectLaterRevocations(everything, "operator/successor")
		v.request.ForgetsLater = true
		v.expectLaterRevocations(moment)
	})
}

func TestRecoveryIgnoresTheRevocationsOfARehearsal(t *testing.T) {
	runWithNodes(t, 1, keepingTheLog, func(s *scenario) {
		live := newVault(s)
		live.request.History = live.core.Status(s.t.Context()).ID.String()
		live.saveBackup()
		live.bookAndSaveLog()
		rehearsal := *live
		rehearsal.practiseRestore(live.takeBackup(), 1)
		rehearsal.revoke("operator/rehearsed")
		rehearsal.saveLog()

		s.StartNode("n1") // the restore has stopped the live cluster
		s.awaitHealth()
		live.bookAndSaveLog()
		live.expectLaterRevocations(everything)
	})
}
