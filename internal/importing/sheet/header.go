package sheet

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// countKnown returns how many different known columns a row names.
func (ms Mappings) countKnown(cells []cell) int {
	var seen [columnCount]bool
	count := 0

	for _, c := range cells {
		found, known := ms.headingOf(c)
		if known && !seen[found.column] {
			seen[found.column] = true
			count++
		}
	}
	return count
}

// identifies reports whether a row names a column that can say which event is meant.
func (ms Mappings) identifies(cells []cell) bool {
	return slices.ContainsFunc(cells, func(c cell) bool {
		found, known := ms.headingOf(c)
		return known && (found.column == colEventID || found.column == colDate || found.column == colStartTime)
	})
}

var (
	errNoHeader = errors.New("no header was found")
	errNoRows   = fmt.Errorf("%w: there are no rows", errNoHeader)
)

func namesPeople(c cell) bool { return isAboutPeople(c.text) }

// findHeader returns the position of the header among rows: the first of those that name the most
// columns. A title above it, such as "Event, Spring fair", names fewer, or has values beside its labels.
func (ms Mappings) findHeader(rows []line) (int, error) {
	best := ms.fullestRow(rows, ms.isPlainHeader)
	if best < 0 {
		best = ms.fullestRow(rows, ms.identifies)
	}
	if best < 0 {
		best = ms.fullestRow(rows, func([]cell) bool { return true })
	}

	switch {
	case best < 0 && len(rows) > 0:
		return 0, fmt.Errorf("%w: row %d has %s, but a header row must name the columns, such as eventID, "+
			"eventType, capacity, or for guests name, email, status", errNoHeader, rows[0].number, listCells(rows[0].cells))
	case best < 0:
		return 0, errNoRows
	case !ms.identifies(rows[best].cells) && best == len(rows)-1 && slices.ContainsFunc(rows[best].cells, namesPeople):
		return 0, fmt.Errorf("%w below the headings in row %d", errNoRows, rows[best].number)
	case !ms.identifies(rows[best].cells):
		return 0, fmt.Errorf("%w: row %d has %s, but no eventID or date column",
			errNoHeader, rows[best].number, listCells(rows[best].cells))
	}

	// The best header may belong to a second table. An earlier header with events below it wins, so that its rows are
	// not skipped as titles.
	for i, row := range rows[:best] {
		if ms.isPlainHeader(row.cells) && namesEvent(rows[i+1:best]) {
			return i, nil
		}
	}
	return best, nil
}

// findForeignHeader returns the position of a header whose headings say nothing about events: the first of the
// widest rows above the first date or time. It returns -1 if there is none.
func (f *File) findForeignHeader(rows []line) int {
	// Parsing dates is slow, so check for cancellation. No header is found then, and Open returns the reason.
	showsEvent := func(c cell) bool { return f.Proceed() == nil && isDateOrID(c) }

	best, most := -1, 1
	for i, row := range rows {
		width := len(slices.DeleteFunc(slices.Clone(row.cells), func(c cell) bool { return !filled(c) }))
		switch hasEvent := (best >= 0 || width > most) && slices.ContainsFunc(row.cells, showsEvent); {
		case hasEvent && best >= 0:
			return best
		case !hasEvent && width > most && !f.mappings.isGuestRow(rows, i):
			best, most = i, width
		}
	}
	return -1
}

func isDateOrID(c cell) bool {
	return c.kind == momentCell || eventInRow.MatchString(c.trimmed()) || isDate(c.trimmed()) ||
		strings.Contains(c.text, ":") && isClock(c.trimmed())
}

// findUndatedHeader returns the position of the header of a table that need not have dates, as a guest list or the
// programme of one day: the first of the rows that have the most headings of people or events. It returns -1 if there
// is none.
func (ms Mappings) findUndatedHeader(rows []line) (best, headings int) {
	best = -1
	for i, row := range rows[:max(len(rows)-1, 0)] {
		if count := ms.countHeadings(row.cells); count > headings && !ms.isGuestRow(rows, i) {
			best, headings = i, count
		}
	}
	return best, headings
}

// countHeadings returns how many of cells are headings of people or events.
func (ms Mappings) countHeadings(cells []cell) (count int) {
	for _, c := range cells {
		if _, known := ms.headingOf(c); known || isAboutPeople(c.text) {
			count++
		}
	}
	return count
}

// isGuestRow reports whether rows[at] has an email address in a column of addresses, unlike a header with a stray one. Its
// other values may look like headings, as the surname Day and the role Member do. If that row became the header, its guest
// and all those above it would be lost.
func (ms Mappings) isGuestRow(rows []line, at int) bool {
	beginsAddresses := func(c cell) bool { return isAddressCell(c) || readPersonHeading(c.text).part == partEmail }
	mayBeFirstGuest := ms.countHeadings(rows[at].cells) < 2 // of a list without a header

	for column, c := range rows[at].cells {
		if !isAddressCell(c) {
			continue
		}
		if columnHas(rows[:at], column, beginsAddresses) || mayBeFirstGuest && columnHas(rows[at+1:], column, isAddressCell) {
			return true
		}
	}
	return false
}

// columnHas reports whether one of rows has a cell in column that passes test.
func columnHas(rows []line, column int, test func(cell) bool) bool {
	return slices.ContainsFunc(rows, func(row line) bool { return column < len(row.cells) && test(row.cells[column]) })
}

// isAddressCell reports whether c is an email address, with or without a name as in "Ann Lee <ann@example.org>".
func isAddressCell(c cell) bool {
	if len(c.text) > maxSampleBytes || !strings.Contains(c.text, "@") {
		return false
	}
	_, address := splitMailbox(c.trimmed())
	return isAddress(address)
}

// hasNameHalves reports whether two neighbouring cells are headings of names, as in "First name, Last name". A title
// has values between its labels.
func hasNameHalves(cells []cell) bool {
	followsName := false
	for _, c := range cells {
		part := readPersonHeading(c.text).part
		isName := part != noPart && part != partEmail
		if isName && followsName {
			return true
		}
		followsName = isName
	}
	return false
}

// findContactHeader returns the position of a row that has headings for both a name and an address, whoever's they are, as
// in "Parent name, Parent email". It returns -1 if there is none. A title may mention both too, so the last such row
// above the first address wins.
func findContactHeader(rows []line) int {
	found := -1
	for i, row := range rows {
		if slices.ContainsFunc(row.cells, isAddressCell) {
			if found >= 0 {
				return found
			}
			continue // a title may have the organiser's address
		}

		var hasName, hasAddress bool
		for _, c := range row.cells {
			switch {
			case len(c.text) > maxHeadingBytes:
			case likeAnyMail.MatchString(foldName(c.text)):
				hasAddress = true
			case likeAnyName.MatchString(foldName(c.text)):
				hasName = true
			}
		}
		if hasName && hasAddress {
			found = i
		}
	}
	return -1
}

// findGuestHeader returns the position of a header with names and addresses just below the header in rows[0], if that has
// no names. Zoom, for example, describes the meeting in a table of one row above its guests. Otherwise, it returns 0.
func findGuestHeader(rows []line) int {
	const mostRowsAbove = 4

	for i, row := range rows[:min(len(rows)-1, mostRowsAbove+1)] {
		hasName, hasAddress := false, false
		for _, c := range row.cells {
			h := readPersonHeading(c.text)
			hasName = hasName || h.part != noPart && h.part != partEmail && h.owner == ownerSelf
			hasAddress = hasAddress || h.part == partEmail
		}

		// A row with a value is an event or a guest, even if other cells say First and Email.
		if hasName && (i == 0 || hasAddress && !slices.ContainsFunc(row.cells, isValue)) {
			return i
		}
	}
	return 0
}

// isValue reports whether c cannot be a heading.
func isValue(c cell) bool {
	return isDateOrID(c) || isWrittenEventID(c.trimmed()) || isNumber(c.trimmed()) || isAddressCell(c)
}

// fullestRow returns the position of the first eligible row that names the most columns, or -1.
func (ms Mappings) fullestRow(rows []line, eligible func([]cell) bool) int {
	best, most := -1, 0
	for i, row := range rows {
		if known := ms.countKnown(row.cells); known > most && eligible(row.cells) && !ms.isGuestRow(rows, i) {
			best, most = i, known
		}
	}
	return best
}

// isPlainHeader reports whether a row names several columns, one of them for the event, and is not a title.
func (ms Mappings) isPlainHeader(cells []cell) bool {
	return ms.identifies(cells) && ms.countKnown(cells) > 1 && !ms.isLabelled(cells)
}

// isLabelled reports whether cells are a title of labels and values, such as "Date:, 4 March, Venue:, Hall". In such a
// title, every known heading is followed by a cell that is not one. In addition, at least one label ends with a colon,
// or one value looks like a date or an event ID.
func (ms Mappings) isLabelled(cells []cell) bool {
	shown := false
	for i, label := range cells {
		if _, known := ms.headingOf(label); !known {
			continue
		}
		if i+1 == len(cells) || ms.countKnown(cells[i+1:i+2]) > 0 {
			return false
		}

		value := cells[i+1].trimmed()
		shown = shown || eventInRow.MatchString(value) ||
			strings.HasSuffix(label.trimmed(), ":") && value != "" && !strings.HasSuffix(value, ":")
	}
	return shown
}

// eventInRow matches a short event ID, a numeric date, or a spreadsheet's serial number for a date.
var eventInRow = regexp.MustCompile(`(?i)^([a-z]{3}[mae]\d{6}|\d+[-/.]\d+[-/.]\d+|\d{5})$`)

// namesEvent reports whether one of the rows has a cell that looks like an event ID or a date.
func namesEvent(rows []line) bool {
	return slices.ContainsFunc(rows, func(row line) bool {
		return slices.ContainsFunc(row.cells, func(c cell) bool { return eventInRow.MatchString(c.trimmed()) })
	})
}

// listCells quotes a row that should be a header, unless it is evidently a guest's.
func listCells(cells []cell) string {
	if slices.ContainsFunc(cells, func(c cell) bool { return likeAddress.MatchString(c.text) }) {
		return "an email address"
	}

	var texts []string
	mask := masker{thisYear: time.Now().Year()} // without a header, the row may still be a guest's
	for _, c := range cells {
		if filled(c) && len(texts) < 40 {
			texts = append(texts, Excerpt(mask.sample(c.trimmed())))
		}
	}
	return strings.Join(texts, ", ")
}

// repeats reports whether a row is a header again, as in files that were joined. The headings are folded.
func repeats(headings []string, meanings []heading, row line) bool {
	compared := false
	for i, meaning := range meanings {
		if meaning.column == colIgnored {
			continue
		}
		if i >= len(row.cells) || len(row.cells[i].text) > maxHeadingBytes || foldName(row.cells[i].text) != headings[i] {
			return false
		}
		compared = true
	}
	return compared
}
