package visit

import (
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
