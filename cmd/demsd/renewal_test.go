package main

import (
	"errors"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/trouble"
)

func TestFailedRenewalRaisesTheAlarmOnlyWhenTimeRunsShort(t *testing.T) {
	const day = 24 * time.Hour
	for _, test := range []struct {
		left, lifetime time.Duration
		isAlarm        bool
	}{
		{80 * day, 90 * day, false}, {22 * day, 90 * day, false}, {20 * day, 90 * day, true},
		{3 * day, 6 * day, false}, {day, 6 * day, true}, {-day, 90 * day, true}, {0, 0, true},
	} {
		problems := cluster.NewProblems(renewalProblems(errors.New("refused"), time.Now().Add(test.left), test.lifetime)...)
		sentence := trouble.Sentence(cluster.Status{FrontEnds: []cluster.FrontEndView{{ID: "fe1", Problems: problems}}})
		if !problems.Has(cluster.RenewalFailing) || (sentence != "") != test.isAlarm {
			t.Errorf("with %v of %v left, the problems are %q and the sentence is %q", test.left, test.lifetime, problems, sentence)
		}
	}
}
