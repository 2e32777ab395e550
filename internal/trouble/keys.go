package trouble

import (
	"maps"
	"slices"
	"strings"
)

// DifferingKeys compares own, the digest of one server's keys, with keys, which has the digests of that server and of
// others by name. It lists the servers whose digest differs, separated by commas. It returns "" if more than half of the
// digests equal own, because the problem is then reported for the others. Empty digests are ignored.
func DifferingKeys(own string, keys map[string]string) string {
	var others []string
	same := 0
	for _, id := range slices.Sorted(maps.Keys(keys)) {
		switch keys[id] {
		case "":
		case own:
			same++
		default:
			others = append(others, id)
		}
	}
	if own == "" || same > len(others) {
		return ""
	}
	return strings.Join(others, ", ")
}
