package membership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyLooksInARowShowAnUndialledNode(t *testing.T) {
	for name, test := range map[string]struct {
		checks    string // one letter per check. d: dialled; u: undialled; p: undialled, after a pause of the process
		reactions int
	}{
		"paused":            {"dpudd", 0},
		"paused twice":      {"dpudpud", 0},
		"interrupted":       {"uuuduuud", 0},
		"at a wrong place":  {"uuuuu", 2},
		"found, lost again": {"uuuuduuuu", 2},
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
