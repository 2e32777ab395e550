package membership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyLooksInARowShowAnUndialledNode(t *testing.T) {
	for name, test := range map[string]struct {
		looks     string // d: dialled; u: undialled; p: undialled, after a pause of the process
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

				looks, reactions := test.looks, 0
				look := func(context.Context) bool {
					next := looks[0]
					looks = looks[1:]
					if looks == "" {
						cancel()
					}
					if next == 'p' {
						time.Sleep(time.Minute)
					}
					return next != 'd'
				}
				whileUndialled(ctx, look, func() { reactions++ })

				if reactions != test.reactions {
					t.Errorf("%d reactions, want %d", reactions, test.reactions)
				}
			})
		})
	}
}
