package health_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"dems/node"
	"dems/test/faultnet"
)

func TestWrongClockIsAProblem(t *testing.T) {
	for skew, detail := range map[time.Duration]string{time.Hour: "1h0m0s ahead of", -5 * time.Second: "5s behind"} {
		t.Run(fmt.Sprint(skew), func(t *testing.T) {
			var ahead atomic.Int64
			wrongClock := func(config *node.Config) {
				if config.ID == "n2" {
					config.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
				}
			}

			simulate(t, wrongClock, func(h *harness) {
				h.start()
				// A slow link must not distort the reported difference.
				h.Network.SetLink(h.Address("n3"), h.Address("n2"), faultnet.Link{Delay: 140 * time.Millisecond})
				ahead.Store(int64(skew))
				h.awaitStates("healthy, healthy wrong_clock, healthy")
				h.wantProblemShown("n2", "wrong_clock", detail)

				// Two nodes can't tell which of their clocks is wrong, so both report it.
				h.KillNode("n3")
				h.awaitStates("healthy wrong_clock, healthy wrong_clock, down unreachable")
				h.wantProblemShown("n1", "wrong_clock", "too few nodes")

				ahead.Store(0)
				h.awaitStates("healthy, healthy, down unreachable")
			})
		})
	}
}
