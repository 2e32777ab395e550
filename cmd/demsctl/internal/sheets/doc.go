// Package sheets has the commands import, export, plan and event archive, which move events, bookings and halls
// between spreadsheets and a cluster.
package sheets
