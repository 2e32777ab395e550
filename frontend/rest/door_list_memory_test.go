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
		read("c", 3) // together they exceed the limit
		time.Sleep(doorListInUse)
		read("a", 2)
	})
}
