//go:build !race

// Package race tells tests whether they run under the race detector, which makes everything ten
// times slower. Exhaustive tests do less under it, and make test runs them without it.
// It has no state.
package race

// Slowdown is how much less exhaustive tests do under the race detector.
const Slowdown = 1
