// Package sheets implements the commands import, export, plan and event archive, which move events, bookings and
// seating plans between spreadsheets and a cluster.
package sheets
