// Package when reads dates, times of day, ranges and durations as people write them into tables, in English,
// French, German, Spanish, Italian and Dutch.
//
// It reads one cell at a time and decides nothing that the cell leaves open. A Moment keeps both readings of
// 03/04/2031, and a Clock knows whether 7:30 may be in the evening. The package starts no goroutine.
package when
