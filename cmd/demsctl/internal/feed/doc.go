// Package feed has the command changes, which prints the change feed or relays it as webhooks, and
// keeps its place in a cursor file.
package feed
