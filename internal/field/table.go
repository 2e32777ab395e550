package field

import "dems/internal/feature"

// The numbers of the fields. They are part of the encoding: append, never renumber.
const (
	Title = iota
	Venue
	Description
	StartTime
	EndTime
	Opens
	Closes
	OfferSeconds
	Date
	EndDate
	SeatsPerCustomer
	Categories
	Paid
	Plan
	Blocked
	TicketTypes
	Count
)

// Table has a row for each field of dems.Details. Kind, Max, Long, After, Caption and Feature decide
// what the state machine does, so they are fixed once released.
var Table = numbered([Count]Field{
	Title: {
		Name: "title", Kind: Text, Max: 200, Caption: true, Feature: feature.BoxOffice,
		Help:     "its name, as `text` of up to 200 characters",
		Headings: []string{"subject", "name"},
	},
	Venue: {
		Name: "venue", Kind: Text, Max: 200, Caption: true, Feature: feature.BoxOffice,
		Help:     "its place, as `text` of up to 200 characters",
		Headings: []string{"location", "room"},
	},
	Description: {
		Name: "description", Kind: Text, Max: 2000, Long: true, Feature: feature.BoxOffice,
		Help: "`text` of up to 2000 characters, with line breaks if you like",
	},
	StartTime: {
		Name: "startTime", Kind: TimeOfDay, Caption: true, Feature: feature.BoxOffice,
		Help:     "`time` at the venue, as in 19:30",
		Headings: []string{"time", "start"},
	},
	EndTime: {
		Name: "endTime", Kind: TimeOfDay, Caption: true, Feature: feature.BoxOffice,
		Help: "`time` at the venue, as in 22:00",
	},
	Opens: {
		Name: "opens", Kind: Instant, Feature: feature.BoxOffice,
		Help: "`time` at which sales begin, as in 2031-05-01T09:00:00-04:00",
	},
	Closes: {
		Name: "closes", Kind: Instant, After: Opens, Feature: feature.BoxOffice,
		Help: "`time` at which sales and the waiting list end",
	},
	OfferSeconds: {
		Name: "offerSeconds", Kind: Number, Max: 604_800, Unit: "seconds", Feature: feature.BoxOffice,
		Help: "`seconds` for which a freed seat is held for the first in line; with 0 it is booked at once",
	},
	Date: {
		Name: "date", Kind: Day, Caption: true, Feature: feature.Catalogue,
		Help: "its `day`, as in 2031-05-10; a new event with an own ID needs it",
	},
	EndDate: {
		Name: "endDate", Kind: Day, After: Date, Caption: true, Feature: feature.Catalogue,
		Help: "its last `day`, if it has several",
	},
	SeatsPerCustomer: {
		Name: "seatsPerCustomer", Kind: Number, Min: 1, Max: 100, Unit: "seats", Feature: feature.Orders,
		Help: "`seats` that one customer may have, from 1 to 100; without it, 1",
	},
	Categories: {
		Name: "categories", Kind: Quotas, Feature: feature.Orders,
		Help: "`list` of categories with their seats, as in stalls=300,student=50; it replaces the former one",
	},
	Paid: {
		Name: "paid", Kind: Switch, Feature: feature.Orders,
		Help: "only shops and managers book, swap and cancel; customers hold and wait",
	},
	Plan: {
		Name: "plan", Kind: PlanID, Feature: feature.Seating,
		Help: "`ID` of the plan that has its numbered seats, as in TOR:main",
	},
	Blocked: {
		Name: "blocked", Kind: Places, Max: 48 << 10, Long: true, Feature: feature.Seating,
		Help: "`list` of places that only managers can pick, as in Stalls/B/1-4,Stalls/C/9; it replaces the former one",
	},
	TicketTypes: {
		Name: "ticketTypes", Kind: Names, Feature: feature.TicketTypes,
		Help: "`list` of up to 16 types that a seat can have, as in Adult,Child; it replaces the former one",
	},
})
