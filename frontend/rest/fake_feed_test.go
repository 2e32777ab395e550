package rest

import (
	"context"
	"io"

	"dems"
	"dems/cluster"
	"dems/frontend"
)

// Changes implements Cluster. The values are arbitrary. They fill the optional fields of a change, so that send
// compares those with openapi.json.
func (f *restFake) Changes(_ context.Context, query frontend.ChangesQuery) (frontend.ChangePage, error) {
	f.called("Changes")
	manager := userIdentity("TORM2345").User
	end := dems.Position{Index: 813, Offset: 2} // the third change of log entry 813
	changes := []dems.Change{
		{
			ID: dems.Position{Index: 813}, Outcome: dems.Updated, Revision: 7,
			Command: dems.Command{
				Op: dems.AddEvent, Time: restTime, By: manager, Key: "k", Event: seminar,
				Capacity: 3, Patch: dems.NewPatch(allDetails, dems.ParamVenue), If: dems.Precondition{Revision: 6},
			},
			Effects: []dems.SeatEffect{{
				Customer: montrealer, Event: seminar, Outcome: dems.Held,
				Reason: dems.ReasonWaitlist, Expires: restTime,
			}},
		},
		{
			ID: dems.Position{Index: 813, Offset: 1}, Outcome: dems.Held, Expires: restTime,
			Command: dems.Command{
				Op: dems.HoldSeat, Time: restTime, By: montrealer, Customer: montrealer, Event: conference, Seconds: 60,
			},
		},
		{
			ID: end, Outcome: dems.Removed,
			Command:  dems.Command{Op: dems.RemoveEvent, Time: restTime, By: manager, Event: seminar},
			Affected: []dems.Affected{{Customer: montrealer, Outcome: dems.Cancelled}},
		},
	}

	all := func(yield func(*dems.Change, error) bool) {
		for i := range changes {
			if !yield(&changes[i], nil) {
				return
			}
		}
	}
	return frontend.ChangePage{Cluster: cluster.ID{0xab}, After: query.After, End: end, Count: 3, Changes: all}, nil
}

// Export implements Cluster. The export has a line of every kind.
func (f *restFake) Export(_ context.Context, _ dems.City, begin func(frontend.Export) (io.Writer, error)) error {
	f.called("Export")
	event := dems.EventView{
		Key: seminar, Capacity: 2, Booked: 1, Held: 1, Waiting: 1, Revision: 7, Details: &allDetails,
	}

	var text []byte
	for _, line := range []dems.ExportLine{
		{Kind: dems.ExportEvent, Event: event},
		{Kind: dems.ExportBooking, Event: event, Customer: montrealer},
		{Kind: dems.ExportHold, Event: event, Customer: montrealer, Expires: restTime, Offer: true},
		{Kind: dems.ExportWait, Event: event, Customer: montrealer, Position: 1},
	} {
		text = append(line.AppendJSON(text), '\n')
	}

	to, err := begin(frontend.Export{
		Cluster: cluster.ID{0xab}, Position: dems.Position{Index: 812}, Bytes: int64(len(text)), Agreeing: 2, Asked: 3,
	})
	if err != nil {
		return err
	}
	_, err = to.Write(text)
	return err
}
