package planfile

import (
	"regexp"
	"slices"
	"strings"

	"dems/internal/importing/sheet"
)

// meaning is what a column holds.
type meaning uint8

const (
	section   meaning = iota
	row               // its name
	rows              // a number or a range of equal rows
	place             // a label, or a list of labels, ranges and aisles
	lastPlace         // the end of a range that begins at the place
	count             // of the places, from 1 or from the place
	position          // a number that grows from left to right
	category
	rank
	ignored
	meaningCount
)

var meaningNames = [meaningCount]string{
	"section", "row", "rows", "place", "lastPlace", "count", "position", "category", "rank", "ignore",
}

func (m meaning) String() string { return meaningNames[m] }

// needsFlag reports whether a column gets this meaning only from a flag, never from its heading. Such a meaning creates
// labels or neighbours that the file does not state.
func (m meaning) needsFlag() bool { return m == rows || m == count || m == position }

// usualHeadings are the headings of each meaning, folded, and the likelier first.
var usualHeadings = [meaningCount]string{
	section: `section sect sec sector block area zone stand level floor secteur bloc bereich sektor seccion zona ` +
		`settore setor vak 区域 區域 区 區 ブロック エリア 구역 сектор`,
	row:  `row table box rangee reihe fila fileira rij rang rad rzad tisch mesa 排 排号 排號 列 열 ряд`,
	rows: `rows rowcount numberofrows numrows noofrows totalrows reihen filas`,
	place: `place seat places seats range first firstseat firstplace from fromseat start startseat minseat siege fauteuil ` +
		`platz sitz sitzplatz platze sitze asiento asientos butaca butacas assento posto posti stoel stoelen plaats plats ` +
		`miejsce 座位 座位号 座號 座号 座席 座席番号 席番 番号 좌석 좌석번호 место number numbers numero nummer num no nr label col column von`,
	lastPlace: `lastplace lastseat last to toseat end endseat maxseat bis`,
	count: `count seatscount numberofseats numseats noofseats nseats totalseats seatsperrow seatsinrow capacity ` +
		`quantity qty total cols columns anzahl nombredeplaces`,
	position: `x posx xpos positionx xposition xcoord coordx cx positioncol position`,
	category: `category pricecategory pricingtier pricetier pricelevel pricezone priceband priceclass tier class ` +
		`categorie kategorie preiskategorie preisgruppe preisklasse categoria tarif band type grade 席種 등급`,
	rank: `rank`,
}

// heading is a known heading. If two columns have the same meaning, the one with the lower doubt is read.
type heading struct {
	meaning meaning
	doubt   int
}

var headings = func() map[string]heading {
	all := make(map[string]heading)
	for m, names := range usualHeadings {
		for i, name := range strings.Fields(names) {
			all[sheet.Fold(name)] = heading{meaning(m), i}
		}
	}
	return all
}()

// decorated matches a heading such as "Seat row", "Row no." or "section_id". Its groups are the core and the word for a
// key.
var decorated = regexp.MustCompile(`^(?:seat(?:ing)?|numerode|n°(?:de)?)?(.+?)(?:name|label|letter|numbers?|nummer|num|nos?|nr|\(s\)|(id|code|key|index))?$`)

// likeX matches a heading such as "X (m)" or "x_coordinate".
var likeX = regexp.MustCompile(`^(?:seat|map|svg|pixel|cent(?:er|re)|pos(?:ition)?|[ck]oord\pL*)?x(?:pos(?:ition)?|[ck]oord\pL*)?` +
	`(?:(?:in)?(?:[mc]?m|px|ft)|[(\[].*)?$`)

// keyDoubt is added to the doubt of a database key such as "section_id", so that a column of names is preferred.
const keyDoubt = 100

func headingOf(text string) (heading, bool) {
	folded := sheet.Fold(text)
	if found, known := headings[folded]; known {
		return found, true
	}

	if likeX.MatchString(folded) {
		return heading{position, 1}, true
	}

	// decorated strips one prefix. The first candidate gives it an extra one to strip, so that "seat" remains as the
	// core of "Seat number".
	for _, candidate := range []string{"seating" + folded, folded} {
		match := decorated.FindStringSubmatch(candidate)
		if match == nil {
			continue
		}
		if found, known := headings[match[1]]; known {
			if match[2] != "" {
				found.doubt += keyDoubt
			}
			return found, true
		}
	}
	return heading{meaning: ignored}, false
}

func parseMeaning(text string) (meaning, bool) {
	folded := sheet.Fold(text)
	if at := slices.IndexFunc(meaningNames[:], func(name string) bool { return strings.EqualFold(name, folded) }); at >= 0 {
		return meaning(at), true
	}
	found, known := headingOf(text)
	return found.meaning, known
}
