package api

import (
	"testing"

	"dems"
)

func TestEveryCodeHasAStatus(t *testing.T) {
	for _, code := range dems.Codes() {
		if statuses[code] < 400 || statuses[code] > 599 {
			t.Errorf("%s has no status of an error", code)
		}
		if code != dems.Internal && StatusOf(code) == 500 {
			t.Errorf("%s has the status of an internal error", code)
		}
	}
	if len(statuses) != len(dems.Codes()) {
		t.Errorf("%d statuses for %d codes", len(statuses), len(dems.Codes()))
	}
	const undefinedCode = 200
	if StatusOf(dems.OK) != 500 || StatusOf(undefinedCode) != 500 {
		t.Error("the status of a code that is no error must be 500")
	}
}
