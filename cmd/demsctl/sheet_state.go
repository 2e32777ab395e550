package main

import (
	"context"
	"slices"

	"dems"
	"dems/client"
)

// readState passes on the events that the caller may export, each before its bookings. A manager
// gets the own city, also where authentication is off. Bookings may be left out unless wanted.
func readState(ctx context.Context, api *client.Client, wanted func(dems.EventKey) bool,
	each func(dems.ExportLine) error) error {
	user := api.User()
	filtered := func(line dems.ExportLine) error {
		if user.IsManager() && line.Event.Key.ID.City != user.City {
			return nil
		}
		return each(line)
	}

	_, err := api.Export(ctx, filtered)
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
	each func(dems.ExportLine) error) error {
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
			err = readOneEvent(ctx, api, event.Key(), bookings, each)
		} else {
			err = each(eventLine(event))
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
	result, err := api.GetEvent(ctx, event)
	if err == nil {
		err = each(eventLine(result.Event))
	}
	if err != nil || !bookings {
		return err
	}

	for after := uint64(0); ; after = result.Next {
		result, err = api.ListBookings(ctx, event, after, dems.MaxPage)
		if err != nil {
			return err
		}

		for _, booking := range result.Bookings {
			if err := each(bookingLine(event, booking.Customer)); err != nil {
				return err
			}
		}
		if result.Next == 0 {
			return nil
		}
	}
}

func eventLine(event dems.EventBody) dems.ExportLine {
	return dems.ExportLine{Kind: dems.ExportEvent, Event: dems.EventView{
		Key: event.Key(), Capacity: event.Capacity, Booked: event.Booked, Held: event.Held, Details: &event.Details,
	}}
}

func bookingLine(event dems.EventKey, customer dems.UserID) dems.ExportLine {
	return dems.ExportLine{Kind: dems.ExportBooking, Event: dems.EventView{Key: event}, Customer: customer}
}
