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

// TestRemovalOfVeryManyOwnIDs follows a removal of the longest IDs through a backup into the feed. At full scale
// it takes gigabytes of memory, and has results and a segment of more than 64 MiB, which no short IDs can have.
func TestRemovalOfVeryManyOwnIDs(t *testing.T) {
	customers := 2000
	if testscale.Full {
		customers = 400_000
	}

	run(t, 3, func(config *node.Config) { config.SnapshotThreshold = 150 }, func(s *site) {
		longest := func(number int) string { return fmt.Sprintf("%064x", number) }
		typeName := longest(0)[:dems.MaxTypeNameBytes]
		from := dems.KeyOf(typeName, dems.EventID{City: toronto, Name: longest(1)})
		to := from.WithID(dems.EventID{City: toronto, Name: longest(2)})

		s.do(dems.Command{Op: dems.AddType, By: director, Event: from.WithID(dems.EventID{})})
		for _, key := range []dems.EventKey{from, to} {
			command := dating(15)
			command.Event, command.Capacity = key, uint32(customers)
			s.do(command)
		}

		for booked := 0; booked < customers; {
			commands := make([]dems.Command, min(cluster.MaxStreamCommands, customers-booked))
			for i := range commands {
				customer := visitor(longest(booked + i))
				commands[i] = dems.Command{Op: dems.BookEvent, Time: time.Now(), By: director, Customer: customer, Event: from}
			}
			replies, err := s.core.DoSome(s.t.Context(), commands)
			s.must(err)
			booked += len(replies.Results)
		}

		stop := s.load()
		removed := s.do(dems.Command{Op: dems.RemoveEvent, By: director, Event: from, To: to, Key: "once"})
		stop()
		if len(removed.Affected) != customers {
			s.t.Errorf("%d bookings are affected", len(removed.Affected))
		}

		s = s.restore(s.save(), 1)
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
