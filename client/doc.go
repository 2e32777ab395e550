// Package client is the Go client for the DEMS REST API.
//
// Create a [Client] with [New], then call its methods to manage events, book seats and operate the cluster. The client
// sends its requests to front ends, the services that handle API requests. Identifiers, results and error codes are
// defined in package dems.
//
// # Errors and outcomes
//
// Errors carry a code, which you can test with errors.Is(err, dems.EventFull) or read with dems.CodeOf. For more
// details, use [Error]. The outcomes of successful operations are constants too, such as dems.Booked and dems.Rebooked.
//
// # Retries
//
// The client retries requests and fails over between front ends automatically. It uses the same idempotency key for
// every attempt at an operation, so the operation takes effect only once. If it gives up, the error's code tells you
// whether the operation was definitely not applied, or whether its outcome is unknown. The client can also record each
// user's operations in a [UserLog].
//
// # What the client doesn't do
//
// The client doesn't enforce any booking rules. It checks that identifiers are well-formed, because they become part of
// URLs, and leaves everything else to the front end. Between operations, it remembers only which front end responded
// last. None of its goroutines outlives a call, except those that net/http keeps for idle connections until you call
// Close.
package client
