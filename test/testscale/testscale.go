// Package testscale tells tests how much to do. Only tests import it.
//
// The short scale shows each behaviour once, and passes on a busy machine. The full scale of make
// reliability repeats it, and also checks durations and shares of random runs.
package testscale

import "os"

// Full reports whether the tests run at the full scale.
var Full = os.Getenv("DEMS_RELIABILITY") == "full"

// Of chooses between the two scales.
func Of[T any](short, full T) T {
	if Full {
		return full
	}
	return short
}
