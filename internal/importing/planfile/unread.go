package planfile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"dems/internal/importing/sheet"
)

// followLines keeps the places in the order of the file. If an unread column of positions would give another order or
// other aisles, it asks the user which is right. If unread x and y agree with the lines, it keeps them for the drawing.
func (b *builder) followLines() {
	index := b.unreadPositions()
	if index < 0 {
		b.partAtJumps()
		b.noteShuffled()
		return
	}

	measured := b.measureBy(index)
	if measured.Problems.Headers != nil {
		b.Problems.Headers = append(b.Problems.Headers, measured.Problems.Headers...)
		return
	}

	isWhole := measured.isWhole(b)
	isConfirmed := isWhole && b.differenceTo(measured) == ""
	if !isConfirmed || !b.isMeasure(index) {
		b.partAtJumps()
	}

	if short := measured.firstShort(b); short != nil && b.isMeasure(index) {
		b.warn("not every seat in the row %s has its own %s, so that column shows no aisles there; check them",
			short, sheet.Excerpt(b.texts.Headings[index]))
	}

	switch difference := b.differenceTo(measured); {
	case difference != "" && !isConfirmed:
		why := "takes the order of the seats and the aisles from that column; use ignore instead to keep those " +
			"given by the lines"
		b.refuse(index, b.flag(index, position, why), difference)
	case isWhole && measured.isDownNumeric:
		b.setAxes(index, measured.down)
		for _, r := range b.rows {
			r.seats = measured.byName[r.rowName].seats
		}
	case measured.isDownNumeric:
		b.warn(noPointsWarning)
	case !isWhole || !b.isMeasure(index):
		b.noteShuffled()
	}
}

func (b *builder) noteShuffled() {
	if at := slices.IndexFunc(b.rows, (*hallRow).isShuffled); at >= 0 && len(b.columns[place]) > 0 {
		b.note("seats keep the order of the file, such as %.40s; %s sorts them by number",
			listPlaces(b.rows[at].seats), b.flag(b.columns[place][0], position, ""))
	}
}

// isMeasure reports whether the column at index has coordinates, in which an aisle would show as a gap. A column called
// Position or Column may just number the seats.
func (t *table) isMeasure(index int) bool {
	return t.known[index].meaning == position && sheet.Fold(t.texts.Headings[index]) != position.String()
}

var likeGridColumn = regexp.MustCompile(`col`)

// unreadPositions returns the unread column that is likeliest to have positions, or -1.
func (b *builder) unreadPositions() int {
	if likely := b.likeliest(position); likely != nil {
		return likely[0]
	}
	if grid := b.headedLike(likeGridColumn, place); grid >= 0 && b.meaningOf(grid) == ignored {
		return grid
	}
	for _, index := range b.candidates() {
		if b.texts.Proceed() != nil || !b.mostly(index, isCoordinate) {
			continue
		}
		if b.columnDown(index) >= 0 || b.sortsIntoSides(index) {
			return index
		}
	}
	return -1
}

// sortsIntoSides reports whether sorting by the column at index reorders most rows so that the odd numbers are on one
// side and the even ones on the other, as in 5,3,1,2,4,6. It must then have positions: no key or price does that.
func (b *builder) sortsIntoSides(index int) bool {
	const fewestSeats = 4 // fewer have two sides by chance

	long, sorted := 0, 0
	for _, r := range b.rows {
		if len(r.seats) < fewestSeats {
			continue
		}
		long++

		seats := slices.Clone(r.seats)
		for i, s := range seats {
			seats[i].position.X, _ = b.coordinateOf(s.line.Cell(index))
		}
		sortFromLeft(seats)
		seats = slices.CompactFunc(seats, func(left, right seat) bool { return left.position == right.position })
		isReordered := len(seats) == len(r.seats) && !isAsListed(seats)
		if isReordered && len(slices.CompactFunc(seats, haveOneParity)) == 2 {
			sorted++
		}
	}
	return 2*sorted > long
}

func haveOneParity(left, right seat) bool {
	_, a := numbered(left.label)
	_, b := numbered(right.label)
	return a%2 == b%2
}

func isAsListed(seats []seat) bool {
	return slices.IsSortedFunc(seats, func(a, b seat) int { return a.listed - b.listed })
}

// measureBy returns a copy of the hall that is arranged by the positions in the column at index, with separate notes
// and problems. The copy omits each place whose position is invalid or repeats an earlier one in its row.
func (b *builder) measureBy(index int) *builder {
	t := *b.table
	t.Reading = &Reading{texts: b.texts, options: b.options}
	t.setAxes(index, b.columnDown(index))
	t.findThousands()

	measured := newBuilder(&t)
	var whole []*hallRow
	for _, r := range b.rows {
		moved, seen := measured.rowNamed(r.rowName), make(map[point]bool)
		for _, s := range r.seats {
			at, valid := t.pointIn(s.line, index)
			if valid && !seen[at] {
				s.position, seen[at] = at, true
				moved.seats = append(moved.seats, s)
			}

			if x := s.line.Cell(index); !valid && t.Problems.Headers == nil && t.isMeasure(index) && hasDigit(x) && !isCoordinate(x) {
				t.Problems.Headers = append(t.Problems.Headers, t.contradict(s.line, index, "this is not a position: "+wrongX))
			}
		}

		if len(moved.seats) == len(r.seats) {
			whole = append(whole, moved)
		} else {
			moved.seats = lineUp(moved.seats)
		}
	}

	measure(whole)
	if needsFront := len(whole) > 1 || t.options.front != ""; needsFront && t.isDownNumeric && measured.isWhole(b) {
		t.options.front = cmp.Or(t.options.front, "top") // lines list a hall from the front
		measured.face(signs{})
	}
	return measured
}

// isWhole reports whether a result of measureBy has all places of the original.
func (b *builder) isWhole(original *builder) bool { return b.firstShort(original) == nil }

// firstShort returns the first row of original that lacks places in a result of measureBy, or nil.
func (b *builder) firstShort(original *builder) *hallRow {
	for _, r := range original.rows {
		if len(b.byName[r.rowName].seats) < len(r.seats) {
			return r
		}
	}
	return nil
}

// differenceTo says how measured, a result of measureBy, differs from b, as the end of a sentence about its column. It
// returns "" if they agree. A row with the same neighbours in reverse order differs, because it is mirrored.
func (b *builder) differenceTo(measured *builder) string {
	for _, r := range b.rows {
		moved := measured.byName[r.rowName]
		isSame := isAsListed(moved.seats)
		if len(moved.seats) == len(r.seats) {
			for at := range r.seats {
				isSame = isSame && moved.isJoined(at) == r.isJoined(at)
			}
		}
		if !isSame {
			return fmt.Sprintf("makes %.40q of the row %s, and the lines make %.40q", listPlaces(moved.seats), r, listPlaces(r.seats))
		}
	}

	for i, r := range b.rows {
		if first := measured.rows[i]; first.rowName != r.rowName {
			return fmt.Sprintf("and its y put the row %s above %s, and the lines put it behind", first, r)
		}
	}
	return ""
}
