package importer

import (
	"context"
	"slices"

	"dems"
	"dems/internal/importing/sheet"
)

// A guest list with a sheet.IDColumn can be identified in two ways, and the advice depends on whether the user has already
// specified the event. This file keeps an imported list from changing between the two, which would book everybody again.

// checkIDColumn blocks the import if an earlier one has identified the same guests in the other way.
func (p *Plan) checkIDColumn(ctx context.Context, cluster Cluster) error {
	column := p.reading.IDColumn()
	switch {
	case column == nil:
		return nil
	case column.IsUsed && len(p.imported.names) == 0: // nobody at these events has a generated ID
		return nil
	case !column.IsUsed && p.knownPeople != nil: // these guests already have generated IDs
		return nil
	}

	isBooked, err := p.isBookedByColumn(ctx, cluster, column)
	switch {
	case err != nil, isBooked == column.IsUsed: // the list keeps the column's IDs, or is new and gets generated ones
		return err
	case isBooked:
		p.refuseHeader(&column.Using, "an earlier import has booked guests under the IDs in this file, so they would "+
			"be booked twice: pass "+column.Using.String()+"; if these are other people, pass "+column.Ignoring.String())
		return nil
	}

	generating, err := p.readingWith(column.Generating...)
	if err != nil {
		return err
	}
	people := generating.People()
	if people == nil { // another column has become the customer
		return nil
	}
	known, err := p.matchPeople(ctx, cluster, people)
	for _, flag := range known {
		p.refuseHeader(&flag, "an earlier import has generated IDs for these guests, so they would be booked twice: pass "+flag.String())
	}
	return err
}

// isBookedByColumn reports whether one of the first rows has a booking under its ID in column that may be this guest's.
func (p *Plan) isBookedByColumn(ctx context.Context, cluster Cluster, column *sheet.IDColumn) (bool, error) {
	reading, err := p.readingWith(column.Using, sheet.Flag{Name: sheet.FlagContacts})
	if err != nil {
		return false, err
	}

	var questions []dems.Command
	inFile := make(map[dems.UserID]sheet.Contact)
	for row, err := range reading.Rows() {
		if err != nil {
			return false, err
		}
		if event, customer := p.eventOf(row), row.Command.Customer; !row.Cancelled && customer.Valid() && p.mayExist(event) {
			questions = append(questions, dems.Command{Op: dems.GetBooking, Event: event, Customer: customer})
			inFile[customer] = row.Contact
		}
		if len(questions) == dems.MaxPage {
			break
		}
	}
	if len(questions) == 0 {
		return false, nil
	}

	var booked []dems.UserID
	err = cluster.Ask(ctx, questions, func(question *dems.Command, _ *Answer) { booked = append(booked, question.Customer) })
	if err != nil || !p.options.User.IsManager() {
		return len(booked) > 0, err
	}

	stored, err := readContacts(ctx, cluster, booked)
	return slices.ContainsFunc(booked, func(customer dems.UserID) bool { return !isStranger(inFile[customer], stored[customer]) }), err
}

// readingWith reads the file again with more flags.
func (p *Plan) readingWith(flags ...sheet.Flag) (*sheet.Reading, error) {
	options := p.options.Options
	for _, flag := range flags {
		if err := options.Set(flag); err != nil {
			return nil, err
		}
	}
	return p.file.Read(options)
}
