package sheets

import (
	"context"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems"
	"dems/client"
	"dems/internal/importing/importer"
)

// readState passes on the events that the caller may export, each before its bookings. A manager
// gets the own city, also where authentication is off. Bookings may be left out unless wanted.
func readState(ctx context.Context, api *client.Client, wanted func(dems.EventKey) bool,
	each func(dems.ExportLine) error) error {
	return readStateLines(ctx, api, wanted, knownOnly(each))
}

// knownOnly passes on the lines about the plans, events and customers that this version can name. A file to import has no others.
func knownOnly(each func(dems.ExportLine) error) func(client.ExportedLine) error {
	return func(line client.ExportedLine) error {
		isNamed := line.Event.Key.Valid() || line.Plan != nil
		if !isNamed || line.Unknown["/customerID"] != "" {
			return nil
		}
		return each(line.ExportLine)
	}
}

// readStateLines is readState with all that a newer cluster sends.
func readStateLines(ctx context.Context, api *client.Client, wanted func(dems.EventKey) bool,
	each func(client.ExportedLine) error) error {
	user := api.User()
	filtered := func(line client.ExportedLine) error {
		id := line.Unknown.Text("/eventID", line.Event.Key.ID) // every form begins with the city
		if line.Plan != nil {
			id = string(line.Plan.ID)
		}
		if user.IsManager() && id != "" && !strings.HasPrefix(id, user.City.String()) {
			return nil
		}
		return each(line)
	}

	_, err := api.ExportLines(ctx, filtered)
	if lacksExport(err) && user.IsManager() {
		return readLists(ctx, api, wanted, each)
	}
	return err
}

// lacksExport reports whether an error comes from a cluster at level 1, or from one of its older front ends.
func lacksExport(err error) bool {
	return dems.CodeOf(err) == dems.UpgradeRequired || dems.CodeOf(err) == dems.NotFound
}

// readLists is readState for a manager at level 1, which has no export. Each list is of its own moment.
func readLists(ctx context.Context, api *client.Client, wanted func(dems.EventKey) bool,
	each func(client.ExportedLine) error) error {
	var events []dems.EventBody
	for _, eventType := range dems.EventTypes {
		list, err := api.ListEventAvailability(ctx, eventType)
		if err != nil {
			return err
		}

		foreign := func(event dems.EventBody) bool { return event.ID.City != api.User().City }
		events = append(events, slices.DeleteFunc(list.Events, foreign)...)
	}
	slices.SortFunc(events, func(a, b dems.EventBody) int { return a.Key().Compare(b.Key()) })

	for _, event := range events {
		var err error
		bookings := event.Booked > 0 && wanted(event.Key())
		if bookings || event.Revision != 0 { // after a raise there may be a description, which lists omit
			err = readEventLines(ctx, api, event.Key(), bookings, each)
		} else {
			err = each(client.ExportedLine{ExportLine: eventLine(event)})
		}

		if err != nil && dems.CodeOf(err) != dems.EventNotFound { // it may have been removed meanwhile
			return err
		}
	}
	return nil
}

// readOneEvent passes on an event, and its bookings if they are wanted. It needs a manager.
func readOneEvent(ctx context.Context, api *client.Client, event dems.EventKey, bookings bool,
	each func(dems.ExportLine) error) error {
	return readEventLines(ctx, api, event, bookings, knownOnly(each))
}

// readEventLines is readOneEvent with all that a newer cluster sends.
func readEventLines(ctx context.Context, api *client.Client, event dems.EventKey, bookings bool,
	each func(client.ExportedLine) error) error {
	result, err := api.GetEvent(ctx, event)
	if err != nil {
		return err
	}

	var shown struct {
		Event rawObject `json:"event"`
	}
	_ = json.Unmarshal(result.Body, &shown) // the client has read it
	for _, name := range viewMembers {
		delete(shown.Event, name)
	}

	err = passAsLine(dems.ExportEvent, event, shown.Event, each)
	if err != nil || !bookings {
		return err
	}

	return readGuestList(ctx, api, event, each)
}

// rawObject has the members of a JSON object as they came.
type rawObject map[string]jsontext.Value

// passAsLine passes on an event or a booking of an answer as the line that an export would have.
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

// browsePages passes on the events of all pages. Each page is of its own moment, up to a second ago, and has the
// change at the index since.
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
