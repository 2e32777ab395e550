package lifecycle

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// n2 executes a command with a wrong state while n3 is down, so it can't be convicted. It must not write that result to
// its city log, because a restart repairs its state, but wouldn't repair the file.
func TestWrongStateReachesNoCityLog(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		records := func(id cluster.NodeID) int {
			text, _ := os.ReadFile(s.CityLogPath(id, event.ID.City)) // no file, no records
			return bytes.Count(text, []byte{'\n'})
		}

		s.KillNode("n3")
		s.book(s.core)
		time.Sleep(time.Second) // city logs are written in the background
		before := records("n2")

		s.must(s.Node("n2").Inject(s.t.Context(), cluster.Fault{Kind: cluster.WrongState}))
		_, _ = ask(s.core, dems.Command{Op: dems.RemoveEvent, By: manager, Event: event}) // it has no majority
		time.Sleep(time.Second)                                                           // city logs are written in the background
		s.StopNode("n2")
		if before == 0 || records("n2") != before {
			s.t.Fatalf("n2 had %d records, and has %d after a command that it executed wrongly", before, records("n2"))
		}

		s.StartNode("n2")
		s.Eventually("both nodes have the record", func(context.Context) error {
			if first, second := records("n1"), records("n2"); first != before+1 || second != before+1 {
				time.Sleep(50 * time.Millisecond) // poll less often than Eventually does
				return fmt.Errorf("%d and %d records", first, second)
			}
			return nil
		})
	})
}
