package main

import (
	"regexp"
	"strings"
)

// maxFailureLines is how much of a failed test's output is repeated.
const maxFailureLines = 25

// speaker matches the lines with which go test -v says whose output follows.
var speaker = regexp.MustCompile(`^=== \w+ +(\S*)`)

// firstFailure returns the beginning of what the first failed test and its subtests have printed. It is repeated at the
// end of a run, because a CI service may keep only the end of the log.
func firstFailure(output string) string {
	var current string
	printed := map[string][]string{} // by top-level test, in the current package

	for line := range strings.Lines(output) {
		result := testResult.FindStringSubmatch(line)
		switch named := speaker.FindStringSubmatch(line); {
		case named != nil:
			current, _, _ = strings.Cut(named[1], "/")
		case result != nil && result[1] == "FAIL":
			return line + strings.Join(printed[result[2]], "")
		case packageResult.MatchString(line):
			clear(printed)
		case result == nil && len(printed[current]) < maxFailureLines:
			printed[current] = append(printed[current], line)
		}
	}
	return ""
}
