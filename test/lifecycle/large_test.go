package lifecycle

import (
	"fmt"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/node"
	"dems/test/testscale"
)

// An event is removed, and all its bookings move to another one. Every ID has the maximum length. That one large change
// must survive a backup, and appear in the restored cluster's change feed. At full scale the test needs gigabytes of
// memory, and the result and its segment exceed 64 MiB (cluster.MaxSegmentBytes), which short IDs can't reach.
func TestRemovalOfVeryManyOwnIDs(t *testing.T) {
	customers := 2000
	if testscale.Full {
		customers = 400_000
	}

	// Take fewer Raft snapshots than the other tests, because the state is large.
	runWithNodes(t, 3, func(config *node.Config) { config.SnapshotThreshold = 150 }, func(s *scenario) {
		longest := func(number int) string { return fmt.Sprintf("%064x", number) } // a custom ID has at most 64 characters
		typeName := longest(0)[:dems.MaxTypeNameBytes]
		from := dems.KeyOf(typeName, dems.EventID{City: toronto, Name: longest(1)})
		to := from.WithID(dems.EventID{City: toronto, Name: longest(2)})

		s.do(dems.Command{Op: dems.AddType, By: director, Event: from.WithID(dems.EventID{})})
		for _, key := range []dems.EventKey{from, to} {
			command := hamletInJanuary(15) // only for its date, which an event with a custom ID needs
			command.Event, command.Capacity = key, uint32(customers)
			s.do(command)
		}

		for booked := 0; booked < customers; {
			commands := make([]dems.Command, min(cluster.MaxStreamCommands, customers-booked))
			for i := range commands {
				customer := customerNamed(longest(booked + i))
				commands[i] = dems.Command{Op: dems.BookEvent, Time: time.Now(), By: director, Customer: customer, Event: from}
			}
			replies, err := s.core.DoSome(s.t.Context(), commands)
			s.must(err)
			booked += len(replies.Results)
		}

		stop := s.keepBooking() // other bookings must succeed during the removal
		removed := s.do(dems.Command{Op: dems.RemoveEvent, By: director, Event: from, To: to, Key: "once"})
		stop()
		if len(removed.Affected) != customers {
			s.t.Errorf("%d bookings are affected", len(removed.Affected))
		}

		s = s.restore(s.takeBackup(), 1)
		page, err := s.core.Changes(s.t.Context(), frontend.ChangesQuery{
			Start: frontend.StartRecent, Recent: 1, Limit: 1, Filter: dems.ChangeFilter{ID: from.ID},
		})
		s.must(err)

		moved := 0
		for change, err := range page.Changes {
			s.must(err)
			moved += len(change.Affected)
		}
		if moved != customers {
			s.t.Errorf("the feed of the restored cluster has %d bookings", moved)
		}
	})
}
