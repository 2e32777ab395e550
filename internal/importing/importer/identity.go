package importer

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"dems"
	"dems/internal/importing/sheet"
	"dems/internal/program/input"
)

// day stands for the events among which a row without an ID is looked for.
type day struct {
	eventType string
	city      dems.City
	date      dems.Date
}

// identity has the fields that distinguish an event from the others of its day. A zero field is unknown.
type identity struct {
	slot         dems.Slot
	start        dems.TimeOfDay
	title, venue string // folded
}

// fold normalises letter case, white space and Unicode composition, so that texts that people read as equal are equal.
func fold(text string) string {
	return strings.Join(strings.FieldsFunc(strings.ToLower(norm.NFC.String(text)), input.IsSpace), " ")
}

// target is a row with the event that it is about. A plan has one for each event row, so it is kept small.
type target struct {
	index    int
	location sheet.Location

	key         dems.EventKey // without an ID until the event is known
	named       bool          // the row itself determines the ID
	isDescribed bool          // the row has a title or a start time

	city                 dems.City
	date                 dems.Date
	startTime            dems.TimeOfDay
	end                  ending
	closes               int64 // in Unix milliseconds; 0 if the row has no closing time
	hasCapacity, hasPlan bool
	capacity             uint32 // the fixed capacity in the row, or 0
	changesSeats         bool   // it has categories, a plan or blocked places
}

func (p *Plan) targetOf(row *sheet.Row) target {
	key, stated := row.Command.Event, row.Command.Capacity
	if row.Command.CapacityFollows {
		stated = 0
	}
	var closes int64
	if !row.Details.Closes.IsZero() {
		closes = row.Details.Closes.UnixMilli()
	}
	return target{
		closes: closes, index: row.Index, location: row.Location, key: key, named: key.ID.Valid(),
		city: row.City, date: row.Details.Date, hasCapacity: row.Command.Capacity != 0 || row.Command.CapacityFollows,
		capacity: stated, end: p.endingOf(row), hasPlan: row.Details.Plan != "",
		startTime: row.Details.StartTime, isDescribed: row.Details.Title != "" || row.Details.StartTime != 0,
		changesSeats: row.Details.Categories != "" || row.Details.Plan != "" || row.Details.Blocked != "",
	}
}

func (t *target) eventKey() dems.EventKey { return t.key }

func (t *target) day() day { return day{t.key.TypeString(), t.city, t.date} }

// wish is a target together with the values by which its event is found if the row has no ID. It can be an event row or
// a booking row.
type wish struct {
	target
	identity
	shownTitle string
	customer   dems.UserID // of a booking
	slotNamed  bool
}

func (p *Plan) newWish(row *sheet.Row) *wish {
	details := &row.Details
	w := &wish{
		target:     p.targetOf(row),
		identity:   identity{slot: row.Slot, start: details.StartTime, title: fold(details.Title), venue: fold(details.Venue)},
		shownTitle: details.Title, customer: row.Command.Customer, slotNamed: row.SlotNamed,
	}

	// Without a title and a start time, the row can only mean the event with the short ID of its slot.
	if !w.named && w.title == "" && w.start == 0 {
		w.key = w.shortKey()
		w.named = w.key.ID.Valid()
	}
	return w
}

func (w *wish) books() bool { return w.customer.Valid() }

// shortKey returns the key with the short ID of the row's slot. It is not valid if the row has no slot.
func (w *wish) shortKey() dems.EventKey {
	return w.key.WithID(dems.EventID{City: w.city, Slot: w.slot, Date: w.date})
}

// ownKey returns a key with a custom ID that is derived from the row alone, such as TOR:hamlet-20310115-1930-8f3a. The
// last part is a hash of the title and the venue, for rows whose readable parts are equal. If the ID is taken, the
// caller increases attempt, which appends ".2", ".3" and so on.
func (w *wish) ownKey(attempt int) dems.EventKey {
	const titleBytes = 36

	var words []string
	for _, word := range strings.FieldsFunc(plainLetters(w.title), isNoPartOfName) {
		if len(words) > 0 && len(strings.Join(words, "-"))+1+len(word) > titleBytes {
			break
		}
		words = append(words, word[:min(len(word), titleBytes)])
	}

	words = append(words, strings.ReplaceAll(w.date.String(), "-", ""))
	if at := cmp.Or(strings.ReplaceAll(w.start.String(), ":", ""), w.slot.String()); at != "" {
		words = append(words, at)
	}

	digest := sha256.Sum256([]byte(w.title + "\x00" + w.venue))
	name := fmt.Sprintf("%s-%x", strings.Join(words, "-"), digest[:2])
	if attempt > 1 {
		name += "." + strconv.Itoa(attempt)
	}
	return w.key.WithID(dems.EventID{City: w.city, Name: name})
}

var attemptNumber = regexp.MustCompile(`\.\d+$`)

// stemOf returns key without the suffix, such as ".2", that ownKey adds for later attempts.
func stemOf(key dems.EventKey) dems.EventKey {
	if strings.Contains(key.ID.Name, ".") {
		key.ID.Name = attemptNumber.ReplaceAllString(key.ID.Name, "")
	}
	return key
}

// plainLetters removes accents and apostrophes from a folded text.
func plainLetters(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Mn, r) || r == '\'' || r == '’' {
			return -1
		}
		return r
	}, strings.ReplaceAll(norm.NFD.String(text), "ß", "ss"))
}

func isNoPartOfName(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }

// String describes the row to people.
func (w *wish) String() string { return describe(w.shownTitle, w.start, "") }

// event is an event that the cluster has, or will have, while rows are compared with it.
type event struct {
	dems.EventView
	identity
	day day
}

// newEvent prepares view for comparison with rows. view.Details must not be nil.
func newEvent(view dems.EventView) *event {
	details := view.Details
	return &event{
		EventView: view, day: dayOf(view),
		identity: identity{slot: view.Start().Slot, start: details.StartTime, title: fold(details.Title), venue: fold(details.Venue)},
	}
}

func dayOf(view dems.EventView) day {
	return day{view.Key.TypeString(), view.Key.ID.City, view.Start().Date}
}

// isBare reports whether the event has neither a title nor a start time, so that only its slot identifies it.
func (e *event) isBare() bool { return e.title == "" && e.start == 0 }

func (e *event) hasSeatsTaken() bool { return e.Booked+e.Held > 0 }

// String describes the event to people.
func (e *event) String() string {
	return fmt.Sprintf("%s (%s)", e.Key, describe(e.Details.Title, e.start, e.Details.Venue))
}

func describe(title string, start dems.TimeOfDay, venue string) string {
	text := "no title"
	if title != "" {
		text = sheet.Excerpt(title)
	}
	if start != 0 {
		text += " at " + start.String()
	}
	if venue != "" {
		text += " in " + sheet.Excerpt(venue)
	}
	return text
}

// fit says how well a row agrees with an event of its day.
type fit uint8

const (
	noFit     fit = iota
	completes     // the row has values that the event lacks
	covered       // the event has every value of the row
	exact         // the row and the event have the same values
)

func (w *wish) fit(e *event) fit {
	// Values that only one of the two has do not disagree, but something has to agree.
	isOfSlot := e.isBare() && e.Key == w.shortKey()
	agrees := isOfSlot || w.title != "" && w.title == e.title || w.start != 0 && w.start == e.start

	if w.day() != e.day || !agrees || !w.fitsSlot(e) {
		return noFit
	}
	if w.slot == 0 && !e.Key.ID.IsOwn() { // the event has a slot that the row lacks
		return min(covered, fitOf(w.title, e.title), fitOf(w.venue, e.venue))
	}
	return min(fitOf(w.start, e.start), fitOf(w.title, e.title), fitOf(w.venue, e.venue))
}

func fitOf[T comparable](row, event T) fit {
	var empty T
	switch {
	case row == event:
		return exact
	case row == empty:
		return covered
	case event == empty:
		return completes
	}
	return noFit
}

// fitsSlot reports whether the slot of the row is compatible with e. An event with a custom ID takes its slot from its
// start time, so comparing start times is enough there. An event with a short ID may start outside its slot, so an
// equal start time is accepted unless the row specifies a slot.
func (w *wish) fitsSlot(e *event) bool {
	if e.Key.ID.IsOwn() && w.start != 0 {
		return true
	}
	return w.slot == 0 || w.slot == e.slot || !w.slotNamed && w.start == e.start
}

// resembles reports whether e has the row's title, or its start time and venue. sure is false if that holds only
// because the row or the event has no venue.
func (w *wish) resembles(e *event) (similar, sure bool) {
	sameTitle := w.title != "" && w.title == e.title
	sameStart := w.start != 0 && w.start == e.start
	venues := fitOf(w.venue, e.venue)
	return sameTitle || sameStart && venues != noFit, sameTitle || sameStart && venues == exact
}
