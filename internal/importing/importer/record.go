package importer

import "dems"

// GuestRecord is what an event remembers of its guests, so that a list can be imported again.
type GuestRecord struct {
	// Left has the customers who have given up their seats, and Erased those whose contacts were erased while they had
	// seats. The keys are from dems.UserID.Fingerprint.
	Left, Erased map[uint64]bool
	// Links has the customers that rows stand for, if the rows do not yield those IDs. The keys are opaque.
	Links map[uint64]dems.UserID
	// Inherited says that the event may have bookings or cancellations from before feature level 11.
	Inherited bool
}
