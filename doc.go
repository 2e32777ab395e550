// Package dems is the domain of DEMS, a highly available, software-failure-tolerant store for
// events and bookings: users, events and their identifiers, the operations with their results,
// error codes, and limits.
//
// It depends on nothing but the standard library and the module of encoding/json/v2. It does no I/O,
// reads no clock and starts no goroutine.
package dems
