package quorum

import (
	"bytes"
	"slices"

	"dems/cluster"
)

// ConfirmPage combines the voters' responses to a request for a page of a city's log, which has one record per line.
// first is the number of the first record requested. pages must have at least majority elements.
//
// A lagging node has fewer records than the others. So confirmed has the longest of pages, without an incomplete last
// line, that is a prefix of a majority of pages. Only entire pages are tried: if all begin alike but each then differs
// from the others, no record is confirmed. confirmed.Total, the log's length, is at least the highest that a majority
// has reached.
//
// settled means that a majority has sent exactly those records and equal totals, so the caller need not wait for more
// nodes.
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
	// A lagging node can make the majority's total lower than first, although the client has usually read that many
	// records already. So the total is at least the number of records up to the end of this page. A client can pass any
	// value for first, though, so it counts only up to the length of the longest log.
	seen := min(first, totals[len(totals)-1]) + uint64(bytes.Count(confirmed.Records, []byte{'\n'}))
	confirmed.Total = max(totals[len(totals)-majority], seen)
	return confirmed, settled
}
