// Package sheets has the commands import, export and plan, which move events, bookings and halls between
// spreadsheets and a cluster.
package sheets
