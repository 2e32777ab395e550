package main

import (
	"context"
	"slices"

	"dems"
)

// fewEvents is the number of events up to which asking for each is quicker than an export of the city.
const fewEvents = 32

// compare tells the plan what the cluster has in the manager's city. Other cities are not visible
// here: their events are refused, and their bookings are answered with already_booked.
func (j *importJob) compare(ctx context.Context) error {
	j.present = make(map[dems.EventKey]dems.EventView)
	take := func(line dems.ExportLine) error {
		changes := j.plan.Compare(line)
		if j.report.dryRun && line.Kind == dems.ExportEvent && (changes || j.plan.Books(line.Event.Key)) {
			j.present[line.Event.Key] = line.Event
		}
		return nil
	}

	var own []dems.EventKey
	for event := range j.plan.Events() {
		if j.manages(event) && len(own) <= fewEvents {
			own = append(own, event)
		}
	}

	if len(own) > fewEvents {
		if err := readState(ctx, j.api, j.plan.Books, take); err != nil {
			return err
		}
		own = nil
	}
	for _, event := range own {
		err := readOneEvent(ctx, j.api, event, j.plan.Books(event), take)
		if err != nil && dems.CodeOf(err) != dems.EventNotFound {
			return err
		}
	}

	if !j.report.dryRun {
		return nil
	}

	// The level is shown to operators only, but a search needs level 2. Another error leaves it unknown.
	_, err := j.api.Browse(ctx, dems.Browse{City: j.api.User().City, Query: "e", Limit: 1})
	j.needsUpgrade = dems.CodeOf(err) == dems.UpgradeRequired

	return j.compareOtherBookings(ctx)
}

func (j *importJob) manages(event dems.EventKey) bool {
	return j.api.User().IsManager() && j.api.User().City == event.ID.City
}

// compareOtherBookings asks for each booking that the user cannot list.
func (j *importJob) compareOtherBookings(ctx context.Context) error {
	var others []dems.Command
	for event, customer := range j.plan.Bookings() {
		if !j.manages(event) {
			others = append(others, dems.Command{Op: dems.GetBooking, Event: event, Customer: customer})
		}
	}
	if len(others) == 0 {
		return nil
	}

	for answer, err := range j.api.Batch(ctx, slices.Values(others)) {
		if err != nil {
			return err
		}

		if answer.Err == nil {
			asked := &others[answer.Line-1]
			j.plan.Compare(bookingLine(asked.Event, asked.Customer))
		}
	}
	return nil
}
