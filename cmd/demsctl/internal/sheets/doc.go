// Package sheets has the commands import and export, which move events and bookings between
// spreadsheets and a cluster.
package sheets
