// Package feed implements demsctl changes, which prints the change feed or relays it as webhooks, and saves its
// position in a cursor file.
package feed
