// Package visit describes what a browser fetches when a customer opens the console. The benchmark in test/compare
// follows it, and a test in test/browser compares it with Chromium. It starts no goroutine.
package visit

import (
	"net/url"
	"path"
	"regexp"
	"slices"
)

// reference matches a file that the page links to, or a module that a script imports statically.
var reference = regexp.MustCompile(`(?:href=|src=|from ?|import ?)["'](\.\.?/[^"']+)["']`)

// Files returns the paths of the page and its files, in rounds. A browser requests the files of a round together, after
// it has received those of the round before. get returns the uncompressed content at a path.
func Files(get func(path string) ([]byte, error)) (rounds [][]string, err error) {
	known := []string{"/"}
	for round := []string{"/"}; len(round) > 0; {
		rounds = append(rounds, round)
		var next []string
		for _, file := range round {
			content, err := get(file)
			if err != nil {
				return nil, err
			}
			for _, match := range reference.FindAllSubmatch(content, -1) {
				if target := path.Join(path.Dir(file), string(match[1])); !slices.Contains(known, target) {
					known = append(known, target)
					next = append(next, target)
				}
			}
		}
		round = next
	}
	return rounds, nil
}

// Reads returns the API calls with which the console shows the programme to a customer who is signed in, in rounds.
// today is a date such as 2033-05-15. It leaves out the polls that follow. The programme fits on one page, and is in the
// customer's home city.
func Reads(customer, today string) [][]string {
	customer = url.QueryEscape(customer)
	return [][]string{
		{"/v1/identity?"},
		{"/v1/registry?", "/v1/events?from=" + today + "&limit=100", "/v1/customers/" + customer + "/bookings?"},
		{"/v1/types?", "/v1/settings?", "/v1/changes?customerID=" + customer + "&last=100"},
	}
}
