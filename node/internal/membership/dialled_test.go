package membership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// A node is undialled if its peers don't connect to it, as when they know it under another address. A paused process
// loses its connections too, so the number of checks counts, and not the time that has passed.
func TestOnlyConsecutiveChecksShowAnUndialledNode(t *testing.T) {
	for name, test := range map[string]struct {
		checks    string // one letter per check. d: dialled; u: undialled; p: undialled, after a pause of the process
		reactions int    // one for each undialled check from the fourth in a row on; see undialledChecks
	}{
		"paused":             {checks: "dpudd", reactions: 0},
		"paused twice":       {checks: "dpudpud", reactions: 0},
		"interrupted":        {checks: "uuuduuud", reactions: 0},
		"at a wrong address": {checks: "uuuuu", reactions: 2},
		"found, lost again":  {checks: "uuuuduuuu", reactions: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()

				checks, reactions := test.checks, 0
				check := func(context.Context) bool {
					next := checks[0]
					checks = checks[1:]
					if checks == "" {
						cancel()
					}
					if next == 'p' {
						time.Sleep(time.Minute)
					}
					return next != 'd'
				}
				whileUndialled(ctx, check, func() { reactions++ })

				if reactions != test.reactions {
					t.Errorf("%d reactions, want %d", reactions, test.reactions)
				}
			})
		})
	}
}
