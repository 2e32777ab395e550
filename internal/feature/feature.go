// Package feature says what each level of a cluster can do. Code asks for a feature by name, and never
// compares a level with a number. So a higher level keeps every feature, and this table is the only
// place that knows when one began.
//
// The package imports nothing, so the domain can use it. It starts no goroutine.
package feature

// Floor is the lowest level at which a cluster serves clients: the level of the previous release. A cluster with older
// data raises itself to Floor first, so only code that reads stored data may ask for a feature at or below it.
const Floor = 10

// Feature is something that a cluster has from some level on.
type Feature uint8

// The features.
const (
	// Topology means that the cluster has an ID, and that its nodes and cities are replicated state.
	// A restored cluster has the feature a moment before it has its new ID.
	Topology Feature = iota
	// History means that the state has a history of facts, from which city logs and changes follow.
	// Without it, the text of the city logs is the state.
	History
	// BoxOffice means that events have details and revisions, that seats can be held and waited for,
	// and that entries carry the confirmed time.
	BoxOffice
	// OwnedKeys means that each idempotency key has an owner, so that a full table of keys is shared among the owners.
	OwnedKeys
	// LargeBatches means that the batches of streams may have more commands than others.
	LargeBatches
	// MoreDetails means that events can have any number of details, not only the first eight.
	MoreDetails
	// Catalogue means custom IDs and types, dates that can change, zones, settings, and removal to a named event.
	Catalogue
	// Orders means several seats, categories, orders, tickets and their check-in, shops and doors.
	Orders
	// Tickets means that orders have revisions, and that tickets stay valid when rebooked, can be replaced and can be
	// checked out. It includes salted ticket codes, long holds, and waiting lists that are not served before sales
	// open.
	Tickets
	// Seating means plans and numbered seats.
	Seating
	// Ushering means that a plan keeps an event's limits, that parties are seated close together and say when they are
	// split, that a ticket can get another place, and that an order can take over a held one.
	Ushering
	// FailedCommands means that a command which triggers a bug on a majority of the nodes is rejected, and has no
	// effect.
	FailedCommands
	// ContainedBugs means that a command which hangs is rejected as well, and that a bug holds back only those who
	// trigger it.
	ContainedBugs
	// Drawings means that a plan can have a drawing.
	Drawings
	// StatedCapacity means that an event knows whether its capacity is fixed, or automatically follows its plan and its
	// categories.
	StatedCapacity
	// SplitParties means that every response with the places of a party says whether it is split.
	SplitParties
	// SecondTry means that if removing an event releases held seats, the customers who could not be rebooked are tried
	// once more.
	SecondTry
	// Seasons means that an event is over after its last day. It can then be archived, and its sales can end by
	// themselves. It includes the version of a guest list, and the used tickets of a removal.
	Seasons
	// TicketTypes means that events list ticket types, and that the seats of orders have them. It includes that an item
	// which shrinks keeps its used tickets before those whose places are picked.
	TicketTypes
	// Regrouping means that the change feed lists the parties that a new seating plan splits or joins, and that their
	// orders get new revisions.
	Regrouping
	// DroppedDrawings means that the change feed says when uploading a seating plan has discarded its drawing.
	DroppedDrawings
	// ShowEnds means that sales can close when an event ends in its city, and that the state has the offsets of time zones.
	ShowEnds
	// OverLimit means that a manager can exempt an order from seatsPerCustomer.
	OverLimit
	// TicketSearch means that tickets can be found by code, number, order or name.
	TicketSearch
	// LooseSearch means that a search of the events ignores accents and apostrophes, and matches each word separately.
	LooseSearch
	// OfflineDoors means that door scanners can read the list of an event's tickets, if a setting allows it.
	OfflineDoors
	// LateScans means that a check-in can carry the time of its scan, and that a check-out or an undo can be limited to
	// one check-in.
	LateScans
	// OneEnd means that closing sales, being over, archiving and listing by date all use the same end of an event.
	OneEnd
	// SkippedNumbers means that a restored cluster skips a random amount of ticket numbers.
	SkippedNumbers
	// VisitorNotices means that every front end knows that the problem visitors_limited raises no alarm.
	VisitorNotices
	// ReadsOutsideState means that no read's result enters the state.
	ReadsOutsideState
	// Contacts means that the state has the names and email addresses of customers.
	Contacts
	// Outbox means that the state has the unsent email, and that the fact of putOrder counts the former tickets.
	Outbox
	// SpentProofs means that sign-in codes and links end when they are exchanged for a token, and when an account loses
	// their address.
	SpentProofs
	// AcceptedLoss means that an operator can accept the loss of changes after a rollback.
	AcceptedLoss
	// Countdown means that a node's status reports its wait for the automatic raise. It depends only on the protocol.
	Countdown
	// GuardedRemovals means that a removal which doesn't say what happens to the bookings is rejected if rebooking would
	// cancel a paid ticket, move a used one, or move the guests of an event with a custom ID that is over.
	GuardedRemovals
	// KeptCapacity means that a fixed capacity stays when an event gets a seating plan with more seats.
	KeptCapacity
	// MovingCloses means that the end of sales moves along when the start of its event does.
	MovingCloses
	// KeptTypes means that a ticket keeps its type when its item shrinks.
	KeptTypes
	// WaitingTypes means that a waiting-list entry stores a ticket type, and that a manager can set the type of any ticket.
	WaitingTypes
	// ExtendedOffers means that an offer can be extended while its email can't be sent.
	ExtendedOffers
	// WaitingListMail means that email about an event can go to its waiting list.
	WaitingListMail
	// ErasedWaits means that erasing an account ends its waiting-list entries and offers.
	ErasedWaits
	// CustomClosing means that a setting closes the sales of events with custom IDs when they are over.
	CustomClosing
	// OrderedScans means that a scan which arrives late doesn't override a later one, or the end of a day.
	OrderedScans
	// CheckedHolders means that the nodes can check whose ticket it is before they cancel it.
	CheckedHolders
	// CheckedWebhooks means that the history records from which change on a webhook's ID has a check value.
	CheckedWebhooks
	// GuestRecords means that events remember who has left them and which customers imported rows stand for, and that
	// the state has a secret for the IDs of imported guests.
	GuestRecords
	// UnlistedTypes means that a manager's order can have ticket types that their event does not list.
	UnlistedTypes
)

// levels has the first level of each feature.
var levels = [...]uint8{
	Topology: 2, History: 2, BoxOffice: 2, OwnedKeys: 2, LargeBatches: 2,
	MoreDetails: 3, Catalogue: 3, Orders: 3,
	Tickets: 4, Seating: 4,
	Ushering: 5, FailedCommands: 5,
	ContainedBugs: 6, Drawings: 6,
	StatedCapacity: 6, SplitParties: 6, SecondTry: 6,
	Seasons: 7, TicketTypes: 7, Regrouping: 7, DroppedDrawings: 7,
	ShowEnds: 8, OverLimit: 8, TicketSearch: 8, LooseSearch: 8,
	OfflineDoors: 9, LateScans: 9, OneEnd: 9, SkippedNumbers: 9, VisitorNotices: 9,
	ReadsOutsideState: 10, Contacts: 10, Outbox: 10,
	AcceptedLoss: 11,
	SpentProofs:  11, Countdown: 11, GuardedRemovals: 11, KeptCapacity: 11, MovingCloses: 11, KeptTypes: 11, WaitingTypes: 11,
	ExtendedOffers: 11, WaitingListMail: 11, ErasedWaits: 11, CustomClosing: 11, OrderedScans: 11,
	CheckedHolders: 11, CheckedWebhooks: 11, GuestRecords: 11, UnlistedTypes: 11,
}

// versions has the first version of DEMS that knows each level.
var versions = [...]string{
	1: "0.1.0", 2: "0.2.0", 3: "0.3.0", 4: "0.4.0", 5: "0.5.0", 6: "0.6.0", 7: "0.7.0", 8: "0.9.0", 9: "0.10.0",
	10: "0.11.0", 11: "0.13.0",
}

// FirstVersion returns the first version of DEMS that knows a level, or "" if this program does not know the level.
func FirstVersion[L ~uint8](level L) string {
	if int(level) >= len(versions) {
		return ""
	}
	return versions[level]
}

// Level returns the first level that has the feature.
func (f Feature) Level() uint8 { return levels[f] }

// Has reports whether a level has a feature. Level 0, which stands for an unknown level or for level 1,
// has none.
func Has[L ~uint8](level L, f Feature) bool { return uint8(level) >= levels[f] }

// Begins reports whether a raise from one level to another brings a feature.
func Begins[L ~uint8](from, to L, f Feature) bool { return !Has(from, f) && Has(to, f) }
