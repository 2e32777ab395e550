// Package sheet reads events and bookings from the files that people keep them in, and writes such
// files: CSV, TSV, xlsx and NDJSON.
//
// It never guesses. A value has one reading, or it is a Problem that names row, column and value, and
// perhaps the Flag that would settle it. A note names anything that it leaves out, such as an unknown column.
//
// Open copies the cells into a temporary store, so memory does not grow with the text of a file, and
// the rows that were checked are the rows that are sent. Read gives the cells a meaning, and can be called
// again with other options. Limits.OpenBytes reads within other limits, as a server must.
//
// OpenTexts gives the cells of a table about something else, such as a hall, to a caller that knows its headings.
//
// Package importer decides which event a Row is. This package asks no cluster and starts no goroutine.
package sheet
