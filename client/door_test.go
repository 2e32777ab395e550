package client_test

import (
	"testing"
	"time"

	"dems"
	"dems/client"
)

func TestDoorFollowsItsListAndUploadsLate(t *testing.T) {
	withNodes(t, func(t *testing.T, first, second *client.Client, _ string) {
		ctx, event := t.Context(), eventKey(t, dems.Seminar, "TORM100531")
		details := dems.NewPatch(dems.Details{SeatsPerCustomer: 50})
		sure(first.Do(ctx, dems.Command{Op: dems.AddEvent, Event: event, Capacity: 50, Patch: details}))(t)
		order := dems.Command{Op: dems.PutOrder, Customer: userID(t, "TORC0001"), Items: &[]dems.Item{{Event: event, Seats: 50}}}
		order.OrderID = "o"
		tickets := sure(first.Do(ctx, order))(t).Order.Items[0].Tickets

		_, err := first.DoorList(ctx, event, 0)
		wantError(t, err, dems.OfflineDoorsDisabled)
		sure(first.PutOfflineDoors(ctx, true))(t)
		sure(second.DoorList(ctx, event, 0))(t) // a front end makes updates only from versions that are not older than its first list
		list := sure(first.DoorList(ctx, event, 0))(t).DoorList

		scanned := time.Now().Add(-time.Hour).Truncate(time.Millisecond)
		sure(first.CheckInAt(ctx, event, tickets[0].Code.String(), scanned))(t)
		sure(first.CancelTicket(ctx, tickets[1].Number))(t)

		update := sure(second.DoorList(ctx, event, list.Version))(t)
		list, fits := list.Apply(&update.DoorList)
		if !fits || len(update.Tickets) != 1 || update.Unknown != nil || len(list.Tickets) != 49 {
			t.Fatalf("the update %+v leads to %d tickets, and fits: %v", update, len(list.Tickets), fits)
		}
		if got := list.Tickets[0]; got.Hash != tickets[0].Code.Hash() || !got.CheckedIn.Equal(scanned) {
			t.Errorf("the first ticket is %+v, want the hash of its code and a check-in at %v", got, scanned)
		}

		undo := dems.Command{Op: dems.UndoCheckIn, Event: event, Party: dems.Party{Ticket: tickets[0].Number}, ScannedAt: time.Now()}
		_, err = first.Do(ctx, undo)
		undo.ScannedAt = wantError(t, err, dems.OtherCheckIn).CheckedIn
		sure(first.Do(ctx, undo))(t)
		expectAllKnown(t, first)
	})
}
