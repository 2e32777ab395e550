package sheets

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"slices"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
)

// importCluster implements importer.Cluster with the requests that the user is allowed to make.
type importCluster struct{ api *client.Client }

// describe fills in the user and the cluster's catalogue in options.
func (c importCluster) describe(ctx context.Context, options *sheet.Options) error {
	catalogue, err := c.api.Catalogue(ctx)
	if err != nil {
		return err
	}

	options.User = c.api.User()
	options.Catalogue = *catalogue
	options.CityNamed = sheet.CityFinder(catalogue.Cities)
	return nil
}

// Read implements importer.Cluster.
func (c importCluster) Read(ctx context.Context, query importer.Query, each func(dems.ExportLine) error) error {
	if query.AllEvents {
		return readState(ctx, c.api, each)
	}

	for city, days := range query.Days {
		since, err := c.lastChangeIn(ctx, city)
		if err == nil {
			wanted := dems.Browse{City: city, From: days.From, Until: days.Until, Query: days.Text}
			err = browsePages(ctx, c.api, wanted, since, knownOnly(each))
		}
		if err != nil {
			return err
		}
	}

	for event, bookings := range query.Events {
		err := readEventLines(ctx, c.api, event, false, knownOnly(each))
		if err == nil && bookings {
			err = readSeats(ctx, c.api, event, dems.ExportBooking, each)
		}
		if err == nil && bookings && query.Holds {
			err = readSeats(ctx, c.api, event, dems.ExportHold, each)
		}
		if err == nil && bookings && query.Waits {
			err = c.readWaitLines(ctx, event, each)
		}
		if err != nil && dems.CodeOf(err) != dems.EventNotFound {
			return err
		}
	}
	return nil
}

// readWaitLines calls each for every entry on the waiting list of event.
func (c importCluster) readWaitLines(ctx context.Context, event dems.EventKey, each func(dems.ExportLine) error) error {
	_, guests, err := readWaits(ctx, c.api, event)
	for i := 0; err == nil && i < len(guests); i++ {
		err = each(dems.ExportLine{Kind: dems.ExportWait, Event: dems.EventView{Key: event}, Customer: guests[i].Customer})
	}
	return err
}

// lastChangeIn returns the change feed's current log index, which a page of city's events must have reached to be up to
// date. It returns 0 unless the user is a manager in city.
func (c importCluster) lastChangeIn(ctx context.Context, city dems.City) (uint64, error) {
	if user := c.api.User(); !user.IsManager() || user.City != city {
		return 0, nil
	}

	for page, err := range c.api.ChangePages(ctx, client.ChangesQuery{FromNow: true, Limit: 1}) {
		if err != nil {
			return 0, err
		}
		return page.Position.Index, nil
	}
	return 0, nil
}

// Ask implements importer.Cluster. It sends the reads in questions as one batch, for data that the user cannot list.
func (c importCluster) Ask(ctx context.Context, questions []dems.Command, found func(*dems.Command, *importer.Answer)) error {
	for answer, err := range c.api.Batch(ctx, slices.Values(questions)) {
		if err != nil {
			return err
		}
		// A temporary failure stops the import. A rejection, such as not_booked, only means that nothing was found.
		if answer.Err != nil && cli.ExitStatus(answer.Err) > cli.ExitUsage {
			return answer.Err
		}
		if answer.Err != nil {
			continue
		}

		var body importer.Answer
		if err := json.Unmarshal(answer.Body, &body); err != nil {
			return fmt.Errorf("the response to %s cannot be read: %w", questions[answer.Line-1].Op, err)
		}
		found(&questions[answer.Line-1], &body)
	}
	return nil
}

// Plan implements importer.Cluster.
func (c importCluster) Plan(ctx context.Context, id dems.PlanID) (*dems.Plan, error) {
	view, err := c.api.GetPlan(ctx, id)
	if err != nil {
		return nil, unlessMissing(err)
	}
	return &view.Plan, nil
}

// Places implements importer.Cluster.
func (c importCluster) Places(ctx context.Context, event dems.EventKey) (*dems.PlaceMap, error) {
	view, err := c.api.Places(ctx, event)
	if err != nil {
		return nil, unlessMissing(err)
	}
	return &view.PlaceMap, nil
}

func unlessMissing(err error) error {
	if code := dems.CodeOf(err); code == dems.PlanNotFound || code == dems.EventNotFound {
		return nil
	}
	return err
}
