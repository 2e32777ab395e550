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

// TestWrongStateReachesNoCityLog has a node execute a command with a wrong state while nobody can
// convict it. A restart repairs its memory, and would not repair its files.
func TestWrongStateReachesNoCityLog(t *testing.T) {
	run(t, 3, nil, func(s *site) {
		records := func(id cluster.NodeID) int {
			text, _ := os.ReadFile(s.CityLogPath(id, event.ID.City)) // no file, no records
			return bytes.Count(text, []byte{'\n'})
		}

		s.KillNode("n3")
		s.book(s.core)
		time.Sleep(time.Second)
		before := records("n2")

		s.must(s.Node("n2").Inject(s.t.Context(), cluster.Fault{Kind: cluster.WrongState}))
		_, _ = ask(s.core, dems.Command{Op: dems.RemoveEvent, By: manager, Event: event}) // it has no majority
		time.Sleep(time.Second)
		s.StopNode("n2")
		if before == 0 || records("n2") != before {
			s.t.Fatalf("n2 had %d records, and has %d after a command that it executed wrongly", before, records("n2"))
		}

		s.StartNode("n2")
		s.Eventually("both nodes have the record", func(context.Context) error {
			if first, second := records("n1"), records("n2"); first != before+1 || second != before+1 {
				time.Sleep(50 * time.Millisecond)
				return fmt.Errorf("%d and %d records", first, second)
			}
			return nil
		})
	})
}
