//go:build linux

package harness

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"dems/test/conformance"
)

// errLeftOpen ends a request that fails during FinishInOutage.
var errLeftOpen = errors.New("the request is left open")

// FinishInOutage stops traffic whose cluster is gone. Each writer ends with a request that has failed, and
// repeats it with its key before its next one, in Start or Verify.
func (tr *Traffic) FinishInOutage() {
	tr.T.Helper()
	tr.inOutage.Store(true)
	defer tr.inOutage.Store(false)
	defer time.AfterFunc(answerTimeout, tr.stop).Stop()

	tr.running.Wait()
	for _, w := range tr.Writers {
		if w.open == nil {
			tr.T.Fatalf("writer %d did not notice that the cluster is gone", w.number)
		}
	}
}

// Use sends the later requests of stopped traffic to one front end.
func (tr *Traffic) Use(target conformance.REST) {
	tr.Targets = []conformance.REST{target}
	for _, w := range tr.Writers {
		w.target = 0
	}
}

// CheckAcknowledged repeats up to so many writes of each writer: the last, which a cut log loses first, and
// others at even distances. Each has to get its first answer, from the same index. It needs KeepWrites.
func (tr *Traffic) CheckAcknowledged(most int) error {
	for _, w := range tr.Writers {
		if len(w.writes) == 0 {
			return fmt.Errorf("writer %d has kept no write", w.number)
		}
		for i := len(w.writes) - 1; i >= 0; i -= 1 + len(w.writes)/most {
			first := w.writes[i]
			again, err := w.answer(first.as, first.operation)
			if err != nil {
				return fmt.Errorf("%v again: %w", first.operation, err)
			}

			if !isReplayOf(first.answer, again) {
				return fmt.Errorf("an acknowledged request is lost: %v got %+v, and now %+v", first.operation, first.answer, again)
			}
		}
	}
	return nil
}

// isReplayOf reports whether again is the stored result of the request that was answered with first.
func isReplayOf(first, again conformance.Answer) bool {
	isSame := again.Status == first.Status && storedPart(again.Body) == storedPart(first.Body)
	return isSame && again.Replayed && again.Sequence == first.Sequence
}

// storedPart returns body as text, without the detail of an error. Front ends write that, and a replay's quotes no limit.
func storedPart(body any) string {
	fields, isObject := body.(map[string]any)
	if !isObject {
		return fmt.Sprint(body)
	}

	stored := maps.Clone(fields)
	delete(stored, "detail")
	return fmt.Sprint(stored)
}
