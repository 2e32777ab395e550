package outbox

import (
	"cmp"
	"context"
	"time"

	"dems"
	"dems/internal/mail/message"
	"dems/internal/program/zone"
)

// catalogueLifetime is how long messages share one read of the cities' names and zones, and of the types' labels.
const catalogueLifetime = time.Second

type recentCatalogue struct {
	dems.Catalogue
	read time.Time
}

// readEvent returns the current state of an event, or EventNotFound.
func (o *Outbox) readEvent(ctx context.Context, key dems.EventKey) (message.Event, error) {
	result, err := o.readAsManager(ctx, dems.Command{Op: dems.GetEvent, Event: key})
	if err != nil {
		return message.Event{}, err
	}
	return o.describe(ctx, result.Event)
}

func (o *Outbox) readAsManager(ctx context.Context, command dems.Command) (dems.Result, error) {
	command.By = dems.UserID{City: command.Event.ID.City, Role: dems.Manager}
	result, err := o.Cluster.ReadUnlogged(ctx, command)
	return result, cmp.Or(err, errorOf(result.Code))
}

// readWaiting returns the customers who have no ticket for an event, but would hear of its removal.
func (o *Outbox) readWaiting(ctx context.Context, key dems.EventKey) (customers []dems.UserID, _ error) {
	current, err := o.readAsManager(ctx, dems.Command{Op: dems.GetEvent, Event: key})
	if err != nil || current.Event.Waiting+current.Event.Held == 0 { // a preview lists every booking, so it is worth avoiding
		return nil, err
	}

	preview, err := o.readAsManager(ctx, dems.Command{Op: dems.PreviewRemoval, Event: key, Bookings: dems.CancelBookings})
	for _, effect := range preview.Released {
		if wasWaiting(&effect, key, current.Event.Details) {
			customers = append(customers, effect.Customer)
		}
	}
	return customers, err
}

func (o *Outbox) describe(ctx context.Context, view dems.EventView) (message.Event, error) {
	recent := o.catalogue.Load()
	if recent == nil || time.Since(recent.read) > catalogueLifetime {
		catalogue, err := o.Cluster.Catalogue(ctx)
		if err == nil {
			catalogue.Cities, err = o.Cluster.FreshCities(ctx)
		}
		if err != nil {
			return message.Event{}, err
		}
		recent = &recentCatalogue{Catalogue: catalogue, read: time.Now()}
		o.catalogue.Store(recent)
	}
	return message.EventOf(&recent.Catalogue, view), nil
}

func (o *Outbox) readTickets(ctx context.Context, customer dems.UserID, key dems.EventKey) ([]dems.Ticket, error) {
	result, err := o.Cluster.ReadUnlogged(ctx, dems.Command{Op: dems.GetBooking, By: customer, Customer: customer, Event: key})
	if err != nil || result.Code == dems.NotBooked {
		return nil, err
	}
	return result.Tickets, errorOf(result.Code)
}

func (o *Outbox) readSchedule(ctx context.Context, customer dems.UserID) (dems.Result, error) {
	result, err := o.Cluster.ReadUnlogged(ctx, dems.Command{Op: dems.GetBookingSchedule, By: customer, Customer: customer})
	return result, cmp.Or(err, errorOf(result.Code))
}

func hasFinished(event message.Event) bool { return hadFinished(event, time.Now()) }

// hadFinished reports whether event had ended in its city at moment. Without a time zone, it must have ended everywhere.
func hadFinished(event message.Event, moment time.Time) bool {
	const westernmost = -12 * time.Hour
	offset := westernmost
	if location, err := zone.Load(event.Zone); err == nil && event.Zone != "" {
		_, seconds := moment.In(location).Zone()
		offset = time.Duration(seconds) * time.Second
	}

	localEnd := dems.LocalEndOf(event.Key.ID, new(event.Details()))
	return !moment.Add(offset).Before(localEnd)
}
