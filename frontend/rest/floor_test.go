package rest

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"dems"
	"dems/cluster"
	"dems/frontend"
)

var errBelowFloor = dems.Errorf(dems.Unavailable, "To upgrade, %s.", cluster.UpgradeStep)

// outdatedFake is a cluster at feature level 7, which fails every operation as frontend.Core does.
type outdatedFake struct{ *restFake }

func newOutdatedFake() outdatedFake {
	return outdatedFake{&restFake{answer: func(context.Context, dems.Command) (frontend.Reply, error) {
		return frontend.Reply{}, errBelowFloor
	}}}
}

// Standing has no majority while the cities are unknown, as with nodes that are too old for the protocol.
func (f outdatedFake) Standing() frontend.Standing {
	return frontend.Standing{Level: 7, InTouch: !f.citiesUnknown, Outdated: errBelowFloor}
}

func TestOperatorsAreServedBelowTheFloor(t *testing.T) {
	h := NewHandler(newOutdatedFake(), Config{})
	for _, name := range []string{"getCluster", "live", "metrics", "saveSnapshot", "getBackupLog", "upgradeCluster"} {
		expectStatus(t, h, validCalls[name], http.StatusOK)
	}
	if _, body := send(t, h, validCalls["getRegistry"]); !strings.Contains(body, `"level":7`) {
		t.Errorf("the registry is %s, want level 7", body)
	}
}

func TestRequestsBelowTheFloorGetTheUpgradeStep(t *testing.T) {
	for name, citiesUnknown := range map[string]bool{"the nodes respond": false, "the nodes are too old": true} {
		synctest.Test(t, func(t *testing.T) {
			fake := newOutdatedFake()
			fake.citiesUnknown = citiesUnknown
			h := NewHandler(fake, Config{})

			for _, request := range []string{"bookEvent", "getEvent", "getTypes", "getSettings", "batch"} {
				_, body := send(t, h, validCalls[request])
				hasStep := strings.Count(body, cluster.UpgradeStep) == 1
				if !strings.Contains(body, `"code":"unavailable"`) || !hasStep || strings.Contains(body, frontend.NodesHint) {
					t.Errorf("%s, %s: got %s, want unavailable with the upgrade step alone", name, request, body)
				}
			}
		})
	}
}

func TestUpgradeNeedsALevel(t *testing.T) {
	h := newRESTTest(new(restFake))
	for _, to := range []string{"0", "1", "256", "-1", "ten"} {
		expectStatus(t, h, call{method: "POST", target: "/v1/cluster/upgrade?to=" + to}, http.StatusBadRequest)
	}
}
