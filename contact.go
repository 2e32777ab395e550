package dems

import "time"

// Contact has a customer's name, email address, or both.
//
// A contact can be erased, so its name and address must never be copied to a log, an error or a URL.
type Contact struct {
	Customer      UserID    `json:"customerID"`
	Name          string    `json:"name,omitzero"`
	Email         string    `json:"email,omitzero"`         // as it was typed; several customers can share an address
	SignIn        bool      `json:"signIn,omitzero"`        // it is an account: the address's owner can sign in as Customer
	Undeliverable bool      `json:"undeliverable,omitzero"` // a mail server has reported that the address does not exist
	UpdatedAt     time.Time `json:"updatedAt"`              // when it was last written
	Revision      uint64    `json:"revision"`               // increases with every change, and is never reused
}

// ContactWrite stores or erases the contact of one customer.
type ContactWrite struct {
	Customer UserID `json:"customerID"`

	// A manager replaces both Name and Email, and at least one must be set. Customers can set only their own Name, which
	// keeps the other fields.
	Name   string `json:"name,omitzero"`
	Email  string `json:"email,omitzero"`
	SignIn *bool  `json:"signIn,omitzero"` // nil keeps the flag, unless the address is removed

	// The write fails with PreconditionFailed unless these conditions hold.
	IfAbsent   bool   `json:"ifAbsent,omitzero"`
	IfRevision uint64 `json:"ifRevision,omitzero"`

	Erase bool `json:"erase,omitzero"`
	// Before makes Erase fail with PreconditionFailed if the contact is still needed: it was written on or after that day
	// in UTC, or its customer has a booking, hold or waiting-list entry for an event that ends on or after that day.
	Before Date `json:"before,omitzero"`
}

// ContactOutcome is the result of a ContactWrite. Either Outcome or Code is set.
type ContactOutcome struct {
	Outcome  string `json:"outcome,omitzero"` // created, updated or erased
	Code     string `json:"code,omitzero"`    // the name of a Code
	Customer UserID `json:"customerID"`
}
