package pages

import (
	"testing"
	"testing/synctest"

	"dems"
)

func TestRefusalForTheLevelIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for code, isKept := range map[dems.Code]bool{dems.Unavailable: true, dems.UpgradeRequired: false} {
			kept, search := Cache{held: map[dems.Browse]*page{}}, dems.Browse{Limit: 1, Query: "go"}

			first, _ := kept.find(search)
			first.err = &dems.Error{Code: code}
			close(first.ready)

			if _, isNew := kept.find(search); isNew == isKept {
				t.Errorf("after %s the cluster is asked again: %t", code, isNew)
			}
		}
	})
}
