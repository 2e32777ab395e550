package imports

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"slices"

	"dems"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/internal/importing/importer"
)

// Read implements importer.Cluster.
func (s *session) Read(ctx context.Context, query importer.Query, each func(dems.ExportLine) error) error {
	if query.AllEvents {
		return s.export(ctx, each)
	}

	for city, days := range query.Days {
		since, err := s.lastChangeIn(ctx, city)
		if err == nil {
			err = s.browse(ctx, dems.Browse{City: city, From: days.From, Until: days.Until, Query: days.Text}, since, each)
		}
		if err != nil {
			return err
		}
	}

	for event, bookings := range query.Events {
		if err := s.readEvent(ctx, event, bookings, &query, each); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) export(ctx context.Context, each func(dems.ExportLine) error) error {
	lines := &exportReader{each: each}
	return s.config.Cluster.Export(ctx, s.user.City, func(frontend.Export) (io.Writer, error) { return lines, nil })
}

// lastChangeIn returns the log index that pages of city must have reached, so that they include every acknowledged
// write. That is the index of the newest change in the feed. The importer needs this guarantee only for the manager's
// own city, so the result is 0 for any other.
func (s *session) lastChangeIn(ctx context.Context, city dems.City) (uint64, error) {
	if city != s.user.City {
		return 0, nil
	}

	ctx, cancel := context.WithTimeout(ctx, s.config.Deadline)
	defer cancel()
	page, err := s.config.Cluster.Changes(ctx, frontend.ChangesQuery{Start: frontend.StartRecent, Limit: 1})
	return page.End.Index, err
}

// browse calls each for every event that matches wanted, page by page. It waits for pages that include the change at
// the log index since.
func (s *session) browse(ctx context.Context, wanted dems.Browse, since uint64, each func(dems.ExportLine) error) error {
	wanted.Limit = dems.MaxPage
	for {
		var page dems.Result
		err := importer.AwaitPage(ctx, since, func() (_ uint64, err error) {
			page, err = s.browseOnce(ctx, wanted)
			return page.Sequence, err
		})
		if err != nil {
			return err
		}

		for _, event := range page.Events[:min(len(page.Events), wanted.Limit)] {
			if err := each(dems.ExportLine{Kind: dems.ExportEvent, Event: event}); err != nil {
				return err
			}
		}

		wanted.After = page.PageBody(wanted.Limit).Next
		if wanted.After == (dems.EventKey{}) {
			return nil
		}
	}
}

// readEvent calls each for the event with key, if it exists. If bookings is set, it also calls each for the event's
// booked seats, and for its held seats and its waiting list if query asks for them.
func (s *session) readEvent(ctx context.Context, key dems.EventKey, bookings bool, query *importer.Query,
	each func(dems.ExportLine) error) error {
	found, err := s.read(ctx, dems.Command{Op: dems.GetEvent, Event: key})
	if err != nil || found.Code != dems.OK {
		return err
	}

	err = each(dems.ExportLine{Kind: dems.ExportEvent, Event: found.Event})
	if err == nil && bookings && found.Event.Booked > 0 {
		err = s.readSeats(ctx, key, dems.ExportBooking, each)
	}
	if err == nil && bookings && query.Holds && found.Event.Held > 0 {
		err = s.readSeats(ctx, key, dems.ExportHold, each)
	}
	if err == nil && bookings && query.Waits && found.Event.Waiting > 0 {
		err = s.readWaits(ctx, key, each)
	}
	return err
}

// Plan implements importer.Cluster.
func (s *session) Plan(ctx context.Context, id dems.PlanID) (*dems.Plan, error) {
	result, err := s.browseOnce(ctx, dems.Browse{Subject: dems.BrowsePlans, Plan: id})
	if err != nil || len(result.Plans) == 0 {
		return nil, err
	}
	return &result.Plans[0], nil
}

// Places implements importer.Cluster.
func (s *session) Places(ctx context.Context, event dems.EventKey) (*dems.PlaceMap, error) {
	result, err := s.browseOnce(ctx, dems.Browse{Subject: dems.BrowsePlaces, Type: event.Type, TypeName: event.TypeName, ID: event.ID})
	return result.Map, err
}

func (s *session) browseOnce(ctx context.Context, wanted dems.Browse) (dems.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, s.config.Deadline)
	defer cancel()

	reply, err := s.config.Cluster.Browse(ctx, wanted)
	return reply.Result, err
}

// readSeats calls each for every booked seat of event, or for every held seat if kind is ExportHold.
func (s *session) readSeats(ctx context.Context, event dems.EventKey, kind dems.ExportKind,
	each func(dems.ExportLine) error) error {
	command := dems.Command{Op: dems.ListBookings, Event: event, Limit: dems.MaxPage, OnlyHeld: kind == dems.ExportHold}
	for {
		page, err := s.read(ctx, command) // the page is empty if the event has just been removed
		if err != nil {
			return err
		}

		for _, seat := range page.Seats {
			line := dems.ExportLine{Kind: kind, Event: dems.EventView{Key: event}, Customer: seat.Customer}
			line.Party = dems.Party{
				Category: seat.Category, OrderID: seat.OrderID, Places: dems.NewPlaceList(seat.Place),
				TicketTypes: dems.NewTicketTypes(seat.TicketType).OrNone(),
			}
			if err := each(line); err != nil {
				return err
			}
		}

		if page.Next == 0 {
			return nil
		}
		command.After = page.Next
	}
}

// readWaits calls each for every entry on the waiting list of event.
func (s *session) readWaits(ctx context.Context, event dems.EventKey, each func(dems.ExportLine) error) error {
	command := dems.Command{Op: dems.ListWaitlist, Event: event, Limit: dems.MaxPage}
	for more := true; more; more = command.After != 0 {
		page, err := s.read(ctx, command)
		for i := 0; err == nil && i < len(page.Waits); i++ {
			err = each(dems.ExportLine{Kind: dems.ExportWait, Event: dems.EventView{Key: event}, Customer: page.Waits[i].Customer})
		}
		if err != nil {
			return err
		}
		command.After = page.Next
	}
	return nil
}

func (s *session) read(ctx context.Context, command dems.Command) (*dems.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, s.config.Deadline)
	defer cancel()

	command.By, command.Time = s.user, s.now()
	reply, err := s.config.Cluster.Read(ctx, command)
	return &reply.Result, err
}

// Ask implements importer.Cluster.
func (s *session) Ask(ctx context.Context, questions []dems.Command, found func(*dems.Command, *importer.Answer)) error {
	next := 0
	for answer, err := range s.execute(ctx, slices.Values(questions)) {
		if err != nil {
			return err
		}

		question := &questions[next]
		next++
		if answer.result.Code != dems.OK {
			continue
		}

		var body importer.Answer
		text, err := json.Marshal(api.ResultBody(question.Op, &answer.result))
		if err == nil {
			err = json.Unmarshal(text, &body)
		}
		if err != nil {
			return fmt.Errorf("read the answer to %s: %w", question.Op, err)
		}
		found(question, &body)
	}
	return nil
}

// exportReader is a writer that parses an export, and calls each for every event, booking, hold and waiting-list entry in it.
type exportReader struct {
	each func(dems.ExportLine) error
	rest []byte // the start of a line whose end hasn't arrived yet
}

func (r *exportReader) Write(data []byte) (int, error) {
	for piece := range bytes.Lines(data) {
		r.rest = append(r.rest, piece...)
		if !bytes.HasSuffix(piece, []byte("\n")) {
			break
		}

		if err := r.pass(r.rest); err != nil {
			return 0, err
		}
		r.rest = r.rest[:0]
	}
	return len(data), nil
}

// lineParty embeds dems.Party one level deeper than dems.Details. Both have the JSON field ticketTypes, and at the same
// depth they would conflict. This way, Details receives the field, and pass moves it to the Party if necessary.
type lineParty struct{ dems.Party }

func (r *exportReader) pass(text []byte) error {
	var line struct {
		Kind     dems.ExportKind `json:"kind"`
		Type     string          `json:"eventType"`
		ID       dems.EventID    `json:"eventID"`
		Customer dems.UserID     `json:"customerID"`
		Capacity uint32          `json:"capacity"`
		Follows  bool            `json:"capacityFollows"`
		Booked   uint32          `json:"booked"`
		Held     uint32          `json:"held"`
		Waiting  uint32          `json:"waiting"`
		dems.Details
		lineParty
	}
	if err := json.Unmarshal(text, &line); err != nil {
		return fmt.Errorf("read a line of the export: %w", err)
	}
	if line.Kind != dems.ExportEvent && line.Kind != dems.ExportBooking && line.Kind != dems.ExportHold && line.Kind != dems.ExportWait {
		return nil
	}
	if line.Kind != dems.ExportEvent {
		line.Party.TicketTypes, line.Details.TicketTypes = line.Details.TicketTypes, ""
	}

	return r.each(dems.ExportLine{
		Kind: line.Kind, Customer: line.Customer, Party: line.Party,
		Event: dems.EventView{
			Key: dems.KeyOf(line.Type, line.ID), Capacity: line.Capacity, Booked: line.Booked, Held: line.Held,
			CapacityFollows: line.Follows,
			Waiting:         line.Waiting, Details: new(line.Details),
		},
	})
}
