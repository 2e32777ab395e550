package quorum

import (
	"bytes"
	"slices"

	"dems/cluster"
)

// ConfirmPage returns the longest run of whole records with which the pages of a majority begin,
// and the highest total that a majority reaches. The page is settled if a majority has exactly
// these records and the same total.
func ConfirmPage(
	pages []*cluster.CityLogPage, first uint64, majority int,
) (confirmed cluster.CityLogPage, settled bool) {
	totals := make([]uint64, len(pages))
	for i, candidate := range pages {
		totals[i] = candidate.Total
		records := candidate.Records[:bytes.LastIndexByte(candidate.Records, '\n')+1]
		var beginning, same int // pages that begin with these records, and pages that equal the candidate
		for _, other := range pages {
			if bytes.HasPrefix(other.Records, records) {
				beginning++
				if len(other.Records) == len(records) && other.Total == candidate.Total {
					same++
				}
			}
		}
		if beginning >= majority && len(records) >= len(confirmed.Records) {
			confirmed.Records = records
			settled = same >= majority
		}
	}
	slices.Sort(totals)
	confirmed.First = first
	// A client that asks for a page from first has mostly read all records before it, even if a
	// lagging node does not have them. But first can also lie beyond the end of every node's log.
	seen := min(first, totals[len(totals)-1]) + uint64(bytes.Count(confirmed.Records, []byte{'\n'}))
	confirmed.Total = max(totals[len(totals)-majority], seen)
	return confirmed, settled
}
