// Package dems defines the core types of DEMS, a highly available store for events and bookings that tolerates software
// failures. It contains users, events and their identifiers, as well as operations, results, error codes and limits. To
// send requests to a cluster, use package client.
//
// Some Go names differ from the terms in the manual. An "own" ID or type, as in IsOwn and OwnType, is a custom ID or
// custom event type. A "place", as in PlaceList, is a numbered seat. A Plan is a seating plan, and a Wait is a
// waiting-list entry. In comments on fields, names such as bookEvent are the operations that use the field.
//
// The package depends only on the standard library. It does no I/O, never reads the clock, and starts no goroutines.
package dems
