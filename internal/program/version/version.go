// Package version has the version of this source, for programs and for the client, and compares versions.
package version

import (
	"fmt"
	"slices"
)

// Release is the version of this source. CHANGELOG.md says what it brings.
const Release = "0.13.0"

// Previous is the last release before this one, with which rolling upgrades and downgrades work.
const Previous = "0.12.0"

// IsOlder reports whether a is an earlier release than b. Both are versions such as 0.7.0+e57261c, whose suffix is
// ignored. Any other text counts as the oldest release.
func IsOlder(a, b string) bool { return slices.Compare(numbersOf(a), numbersOf(b)) < 0 }

func numbersOf(version string) []int {
	numbers := make([]int, 3)
	_, _ = fmt.Sscanf(version, "%d.%d.%d", &numbers[0], &numbers[1], &numbers[2]) // the rest stays 0
	return numbers
}
