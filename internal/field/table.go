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
		Help:     "the event's title, as `text` of up to 200 characters",
		Headings: []string{"subject", "name"},
	},
	Venue: {
		Name: "venue", Kind: Text, Max: 200, Caption: true, Feature: feature.BoxOffice,
		Help:     "the event's venue, as `text` of up to 200 characters",
		Headings: []string{"location", "room"},
	},
	Description: {
		Name: "description", Kind: Text, Max: 2000, Long: true, Feature: feature.BoxOffice,
		Help: "the event's description, as `text` of up to 2000 characters that can include line breaks",
	},
	StartTime: {
		Name: "startTime", Kind: TimeOfDay, Caption: true, Feature: feature.BoxOffice,
		Help:     "the local start `time` at the venue, such as 19:30",
		Headings: []string{"time", "start"},
	},
	EndTime: {
		Name: "endTime", Kind: TimeOfDay, Caption: true, Feature: feature.BoxOffice,
		Help: "the local end `time` at the venue, such as 22:00",
	},
	Opens: {
		Name: "opens", Kind: Instant, Feature: feature.BoxOffice,
		Help: "the `time` at which sales open, such as 2031-05-01T09:00:00-04:00",
	},
	Closes: {
		Name: "closes", Kind: Instant, After: Opens, Feature: feature.BoxOffice,
		Help: "the `time` at which sales close and the waiting list is cleared",
	},
	OfferSeconds: {
		Name: "offerSeconds", Kind: Number, Max: 604_800, Unit: "seconds", Feature: feature.BoxOffice,
		Help: "how many `seconds` a freed seat is held for the first customer on the waiting list; 0 books it immediately",
	},
	Date: {
		Name: "date", Kind: Day, Caption: true, Feature: feature.Catalogue,
		Help: "the event's `day`, such as 2031-05-10; required for a new event with a custom ID",
	},
	EndDate: {
		Name: "endDate", Kind: Day, After: Date, Caption: true, Feature: feature.Catalogue,
		Help: "the `day` on which the event ends, if it lasts several days",
	},
	SeatsPerCustomer: {
		Name: "seatsPerCustomer", Kind: Number, Min: 1, Max: 100, Unit: "seats", Feature: feature.Orders,
		Help: "the maximum number of `seats` per customer, from 1 to 100; the default is 1",
	},
	Categories: {
		Name: "categories", Kind: Quotas, Feature: feature.Orders,
		Help: "a `list` of categories and their seats, such as stalls=300,student=50; replaces the previous list",
	},
	Paid: {
		Name: "paid", Kind: Switch, Feature: feature.Orders,
		Help: "the event requires payment, so only shops and managers can book, swap and cancel; customers can hold " +
			"seats and join the waiting list",
	},
	Plan: {
		Name: "plan", Kind: PlanID, Feature: feature.Seating,
		Help: "the `ID` of the event's seating plan, such as TOR:main",
	},
	Blocked: {
		Name: "blocked", Kind: Places, Max: 48 << 10, Long: true, Feature: feature.Seating,
		Help: "a `list` of seats that only managers can select, such as Stalls/B/1-4,Stalls/C/9; replaces the previous list",
	},
	TicketTypes: {
		Name: "ticketTypes", Kind: Names, Feature: feature.TicketTypes,
		Help: "a `list` of up to 16 ticket types, such as Adult,Child; replaces the previous list",
	},
})
