// Package admission decides when a request or a line of a stream may go on.
//
// It owns the table of limits, and makes every refusal for load. A Gate gives each request a Pass, which gives back
// all that the request has taken. While others write, a caller rests after long work. The package never identifies a
// caller and asks no node. It starts only timers.
package admission
