package sheets

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"strings"

	"dems"
	"dems/client"
	"dems/internal/importing/importer"
)

// readState calls each for the lines of an export, in which every event comes before its bookings. Managers get only
// their own city, even if authentication is off.
func readState(ctx context.Context, api *client.Client, each func(dems.ExportLine) error) error {
	return readStateLines(ctx, api, knownOnly(each))
}

// knownOnly wraps each to receive only lines about seating plans, events and customers whose IDs this version can
// parse. An imported file cannot refer to any others.
func knownOnly(each func(dems.ExportLine) error) func(client.ExportedLine) error {
	return func(line client.ExportedLine) error {
		isNamed := line.Event.Key.Valid() || line.Plan != nil
		if !isNamed || line.Unknown["/customerID"] != "" {
			return nil
		}
		return each(line.ExportLine)
	}
}

// readStateLines is like readState, but includes the data from a newer cluster that this version doesn't know.
func readStateLines(ctx context.Context, api *client.Client, each func(client.ExportedLine) error) error {
	user := api.User()
	filtered := func(line client.ExportedLine) error {
		id := line.Unknown.Text("/eventID", line.Event.Key.ID) // even an unknown form of ID begins with the city
		if line.Plan != nil {
			id = string(line.Plan.ID)
		}
		if user.IsManager() && id != "" && !strings.HasPrefix(id, user.City.String()) {
			return nil
		}
		return each(line)
	}

	_, err := api.ExportLines(ctx, filtered)
	return err
}

// readEventLines calls each for event, and then for its bookings if bookings is true. It requires the manager role. The
// lines include the data from a newer cluster that this version doesn't know.
func readEventLines(ctx context.Context, api *client.Client, event dems.EventKey, bookings bool,
	each func(client.ExportedLine) error) error {
	result, err := api.GetEvent(ctx, event)
	if err != nil {
		return err
	}

	var shown struct {
		Event rawObject `json:"event"`
	}
	_ = json.Unmarshal(result.Body, &shown) // the client has already decoded it
	for _, name := range viewMembers {
		delete(shown.Event, name)
	}

	err = passAsLine(dems.ExportEvent, event, shown.Event, each)
	if err != nil || !bookings {
		return err
	}

	return readGuestList(ctx, api, event, each)
}

// rawObject holds the undecoded fields of a JSON object.
type rawObject map[string]jsontext.Value

// passAsLine converts object, an event or booking from a response, to an export line, and calls each with it.
func passAsLine(kind dems.ExportKind, event dems.EventKey, object rawObject, each func(client.ExportedLine) error) error {
	members := map[string]any{"kind": kind, "op": kind.Op(), "eventType": event.TypeString(), "eventID": event.ID}
	for name, value := range object {
		members[name] = value
	}

	text, err := json.Marshal(members)
	if err != nil {
		return err
	}
	line, err := client.ReadExportLine(text)
	if err != nil {
		return err
	}
	return each(line)
}

func eventLine(event dems.EventBody) dems.ExportLine {
	if event.ID.IsOwn() {
		event.Details.Date = event.Date
	}

	return dems.ExportLine{Kind: dems.ExportEvent, Event: dems.EventView{
		Key: event.Key(), Capacity: event.Capacity, Booked: event.Booked, Held: event.Held, Details: &event.Details,
		CapacityFollows: event.CapacityFollows,
	}}
}

// browsePages calls each for every event that matches wanted. Pages are read at different times, and can be up to a
// second old, but it waits until each includes the log index since.
func browsePages(ctx context.Context, api *client.Client, wanted dems.Browse, since uint64,
	each func(client.ExportedLine) error) error {
	wanted.Limit = dems.MaxPage
	for {
		var page *client.EventPage
		err := importer.AwaitPage(ctx, since, func() (_ uint64, err error) {
			if page, err = api.Browse(ctx, wanted); err != nil {
				return 0, err
			}
			return page.Reply.Sequence, nil
		})
		if err != nil {
			return err
		}

		for _, event := range page.Events {
			if err := each(client.ExportedLine{ExportLine: eventLine(event)}); err != nil {
				return err
			}
		}
		if page.Next == (dems.EventKey{}) {
			return nil
		}
		wanted.After = page.Next
	}
}
