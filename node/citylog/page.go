package citylog

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"dems"
	"dems/cluster"
)

// MaxPageBytes limits the size of a page, unless the page consists of a single record.
const MaxPageBytes = 1 << 20

// Page returns the records of writes in the log of city, from number first up to, but not including, number end. It
// returns as many whole lines as fit into maxBytes, but at least one if there is one. The page's Total counts the
// records in the file, which may lag a moment behind Append. Page is safe for concurrent use.
func (l *Logs) Page(city dems.City, first, end uint64, maxBytes int) (cluster.CityLogPage, error) {
	log := l.find(city)
	if log == nil {
		return cluster.CityLogPage{}, fmt.Errorf("no city %s", city)
	}
	published := log.published.Load()
	page := cluster.CityLogPage{First: first, Total: published.end.records}
	end = min(end, page.Total)
	if first >= page.Total && log.gap.Load() != nil { // an empty page would hide that records are missing
		return cluster.CityLogPage{}, fmt.Errorf("%s: %w", log.path, ErrGap)
	}
	if first >= end {
		return page, nil
	}
	file, err := os.Open(log.path)
	if err != nil {
		return cluster.CityLogPage{}, err
	}
	defer file.Close() // only read
	for lines := published.scan(file, first); lines.records < end; {
		number := lines.records
		line, err := lines.next()
		if errors.Is(err, errGarbled) {
			l.requestVerify(log)
		}
		if err != nil {
			return cluster.CityLogPage{}, fmt.Errorf("city log %s: record %d: %w", log.path, number, err)
		}
		if number >= first {
			if len(page.Records) > 0 && len(page.Records)+len(line) > min(maxBytes, MaxPageBytes) {
				break
			}
			page.Records = append(page.Records, line...)
		}
	}
	page.Records = slices.Clip(page.Records)
	return page, nil
}
