package rest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
)

// fullHalls is a cluster in which every event has the largest door list.
type fullHalls []dems.DoorTicket

func (h fullHalls) DoorList(context.Context, dems.EventKey) (cluster.DoorList, frontend.Reply, error) {
	return cluster.DoorList{Version: 1, Tickets: h}, frontend.Reply{}, nil
}

// Each list has 100,000 tickets, so two fit into maxKeptDoorTickets (250,000), and three don't.
func TestOnlyIdleDoorListsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lists := newDoorLists(make(fullHalls, dems.MaxDoorTickets), nil, time.Now)
		read := func(name string, wantKept int) {
			t.Helper()
			_, err := lists.keep(dems.KeyOf("seminar", dems.EventID{Name: name})).reads.fresh(t.Context())
			if err != nil || len(lists.events) != wantKept {
				t.Fatalf("after reading %s, %d lists are kept, want %d (%v)", name, len(lists.events), wantKept, err)
			}
		}

		read("a", 1)
		read("b", 2)
		read("c", 3) // over the limit, but all are in use
		time.Sleep(doorListInUse)
		read("a", 2) // b and c are idle by now, and forgetting one is enough
	})
}
