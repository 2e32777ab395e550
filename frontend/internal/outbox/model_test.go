package outbox_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/internal/mail/message"
)

var (
	names  = []string{"ann", "bob", "cat", "dan"}
	titles = []string{"Gala", "Talk", "Fair"}

	ticketCode   = regexp.MustCompile(`\b[A-Z2-7]{26}\b`)
	dayInText    = regexp.MustCompile(`\d+ \w+ 2000`)
	timeInText   = regexp.MustCompile(`\d\d:\d\d`)
	venueInText  = regexp.MustCompile(`(?i)attic|cellar|garden`)
	lossInText   = regexp.MustCompile(`^(\d+) tickets? for this event`)
	numberedNote = regexp.MustCompile(`^Note (\d+):`)
)

// appointment is when and where an event takes place. The venue is in lowercase.
type appointment struct{ day, time, venue string }

func appointmentIn(text string) appointment {
	return appointment{dayInText.FindString(text), timeInText.FindString(text), strings.ToLower(venueInText.FindString(text))}
}

// isPartOf reports whether whole has everything that a has. A "Previously" line has only what has changed.
func (a appointment) isPartOf(whole appointment) bool {
	hasTime := a.day == "" || a.day == whole.day && a.time == whole.time
	return hasTime && (a.venue == "" || a.venue == whole.venue)
}

// seat identifies a guest at an event.
type seat struct{ name, title string }

// truth is the state of the cluster from a moment on.
type truth struct {
	since   time.Time
	events  map[string]appointment // by title; without those that are removed
	tickets map[seat][]string      // their codes
	carts   map[seat]bool
	waits   map[seat]bool
}

func (w *world) truth() truth {
	now := truth{since: time.Now(), events: map[string]appointment{}, tickets: map[seat][]string{}, carts: map[seat]bool{}, waits: map[seat]bool{}}
	titleOf := func(key dems.EventKey) string {
		return titles[slices.IndexFunc(titles, func(title string) bool { return event(title) == key })]
	}
	for _, name := range names {
		schedule := w.try(dems.Command{Op: dems.GetBookingSchedule, Customer: guest(name)})
		for _, hold := range schedule.Holds {
			now.carts[seat{name, titleOf(hold.Event)}] = true
		}
		for _, wait := range schedule.Waits {
			now.waits[seat{name, titleOf(wait.Event)}] = true
		}
	}
	for _, title := range titles {
		found := w.try(dems.Command{Op: dems.GetEvent, Event: event(title)})
		if found.Code != dems.OK {
			continue
		}

		d := found.Event.Details
		day := fmt.Sprint(d.Date.Day, " ", time.Month(d.Date.Month), " 2000")
		now.events[title] = appointment{day, d.StartTime.String(), strings.ToLower(d.Venue)}
		for _, name := range names {
			for _, ticket := range w.tickets(name, title) {
				now.tickets[seat{name, title}] = append(now.tickets[seat{name, title}], ticket.Code.String())
			}
		}
	}
	return now
}

// passage is what a message says about one event.
type passage struct {
	title      string
	shown      appointment
	previously *appointment
	codes      []string
	lost       int
	replaces   string // the title of the event from which the tickets were moved
}

// passagesOf reads m as a person would. A line with a title is followed by the event's time and its venue.
func passagesOf(m *message.Message) (passages []passage) {
	lines, lost := strings.Split(m.Text, "\n"), 0
	for i, line := range lines {
		if loss := lossInText.FindStringSubmatch(line); loss != nil {
			lost, _ = strconv.Atoi(loss[1])
		}
		if slices.Contains(titles, line) {
			passages = append(passages, passage{title: line, shown: appointmentIn(lines[i+1] + lines[i+2]), lost: lost})
			lost = 0
		}
		if len(passages) == 0 {
			continue
		}

		p := &passages[len(passages)-1]
		p.codes = append(p.codes, ticketCode.FindAllString(line, -1)...)
		if was, isFound := strings.CutPrefix(line, "Previously: "); isFound {
			p.previously = new(appointmentIn(was))
		}
		if from, isFound := strings.CutPrefix(line, "This replaces: "); isFound {
			p.replaces, _, _ = strings.Cut(from, ",")
		}
	}
	return passages
}

// knowledge is what a guest knows about an event.
type knowledge struct {
	codes []string
	shown appointment   // in the latest message
	seen  []appointment // in any message, or on the website while she was booking
	lost  int           // the sum of the cancellations that she has read
}

// guests is the model. Each guest reads her messages in the order of arrival, and her mailbox discards a repeated ID.
type guests struct {
	*world
	history []truth
	knows   map[seat]*knowledge
	ids     map[string]bool

	notesWritten map[string][]int  // their numbers, by the names of those who had a ticket then
	notesRead    map[string][]int  // likewise
	noteTitles   map[int]string    // by number
	cases        map[string]int    // how often each kind of statement was checked
	losses       map[seat][]string // the codes that have ceased to be valid there

	// mayRepeat is set once a delivery may have gone unrecorded. mayForget is set once a sender has been replaced while the
	// outbox may have been full, after which "Previously" can have details that the guest has skipped.
	mayRepeat, mayForget bool
}

func newGuests(w *world) *guests {
	g := &guests{
		world: w, history: []truth{w.truth()}, knows: map[seat]*knowledge{}, ids: map[string]bool{}, cases: map[string]int{},
		notesWritten: map[string][]int{}, notesRead: map[string][]int{}, noteTitles: map[int]string{}, losses: map[seat][]string{},
	}
	for _, name := range names {
		for _, title := range titles {
			g.knows[seat{name, title}] = new(knowledge)
		}
	}
	return g
}

func (g *guests) now() truth { return g.history[len(g.history)-1] }

// observe notes the effects of the latest command.
func (g *guests) observe() {
	before, after := g.now(), g.truth()
	g.history = append(g.history, after)
	for at, k := range g.knows {
		for _, code := range before.tickets[at] {
			if !slices.Contains(after.tickets[at], code) {
				g.losses[at] = append(g.losses[at], code)
			}
		}
		if after.carts[at] || after.waits[at] != before.waits[at] || !slices.Equal(before.tickets[at], after.tickets[at]) {
			k.seen = append(k.seen, after.events[at.title])
		}
	}
}

// noteWritten notes that a manager has written to the guests of an event.
func (g *guests) noteWritten(number int, title string) {
	g.noteTitles[number] = title
	for _, name := range names {
		if len(g.now().tickets[seat{name, title}]) > 0 {
			g.notesWritten[name] = append(g.notesWritten[name], number)
		}
	}
}

// wasTrue reports whether fact held at some moment from the instant from until the instant until.
func (g *guests) wasTrue(from, until time.Time, fact func(truth) bool) bool {
	for i, t := range g.history {
		isSuperseded := i+1 < len(g.history) && g.history[i+1].since.Before(from)
		if !isSuperseded && !t.since.After(until) && fact(t) {
			return true
		}
	}
	return false
}

// read checks that m was true when it was sent, and notes what its recipient learns.
func (g *guests) read(m *message.Message) {
	g.Helper()
	g.Logf("%s %s: %s", m.Date.Format(time.StampMilli), m.To, m.Subject)
	if g.ids[m.ID] {
		g.check(m, "repeat", g.mayRepeat)
		return
	}
	g.ids[m.ID] = true

	name := strings.TrimSuffix(m.To, "@example.org")
	note := numberedNote.FindStringSubmatch(m.Subject)
	if note != nil {
		number, _ := strconv.Atoi(note[1])
		g.notesRead[name] = append(g.notesRead[name], number)
	}

	passages := passagesOf(m)
	for _, p := range passages {
		if p.replaces != "" {
			g.knows[seat{name, p.replaces}].codes = nil
		}
	}
	for _, p := range passages {
		at := seat{name, p.title}
		g.checkPassage(m, at, p)

		k := g.knows[at]
		k.shown = p.shown
		k.seen = append(k.seen, p.shown)
		k.lost += p.lost
		if note == nil && !strings.HasPrefix(m.Subject, "Waiting list") {
			k.codes = p.codes
		}
	}
}

func (g *guests) checkPassage(m *message.Message, at seat, p passage) {
	g.Helper()
	k := g.knows[at]
	isTrue := func(fact func(truth) bool) bool { return g.wasTrue(m.Date, m.Date, fact) }
	hadBeen := func(a appointment) bool {
		return g.wasTrue(time.Time{}, m.Date, func(t truth) bool { return a.isPartOf(t.events[p.title]) })
	}

	switch {
	case len(p.codes) > 0:
		g.check(m, "tickets", isTrue(func(t truth) bool { return slices.Equal(t.tickets[at], p.codes) }))
		g.check(m, "time and venue", isTrue(func(t truth) bool { return t.events[p.title] == p.shown }))
	case strings.HasPrefix(m.Subject, "Event cancelled"):
		g.check(m, "removal", hadBeen(p.shown) && isTrue(func(t truth) bool { return t.events[p.title].day != p.shown.day }))
	case p.lost > 0:
		g.check(m, "no tickets left", isTrue(func(t truth) bool { return len(t.tickets[at]) == 0 }))
	case strings.Contains(m.Text, "still on the waiting list"):
		g.check(m, "still waiting", isTrue(func(t truth) bool { return t.waits[at] && t.events[p.title] == p.shown }))
	default:
		g.check(m, "event of a note", hadBeen(p.shown))
	}

	if p.lost > 0 {
		g.check(m, "cancelled tickets", p.lost <= len(g.losses[at]) && (g.mayRepeat || k.lost+p.lost <= len(g.losses[at])))
	}
	if p.previously != nil {
		g.check(m, "previously", hadBeen(*p.previously) && !p.previously.isPartOf(p.shown))
		g.check(m, "previously seen", g.mayForget || slices.ContainsFunc(k.seen, p.previously.isPartOf))
	}
}

func (g *guests) check(m *message.Message, statement string, isRight bool) {
	g.Helper()
	g.cases[statement]++
	if !isRight {
		g.Fatalf("%s: wrong in the message to %s at %s:\n%s\nThe truth is now %+v", statement, m.To, m.Date.Format(time.TimeOnly), m.Text, g.now())
	}
}

// expectInformed checks that each guest knows the truth, unless managers see that she hasn't been told. That is allowed
// only for the guest named refused.
func (g *guests) expectInformed(f frontEnd, refused string) {
	g.Helper()
	untold := map[seat]bool{}
	for _, title := range titles {
		for _, unsent := range f.untold(event(title)) {
			if unsent.Customer != guest(refused) {
				g.Fatalf("a message is still unsent: %+v", unsent)
			}
			untold[seat{refused, title}] = true
		}
	}

	for at, k := range g.knows {
		codes := g.now().tickets[at]
		isInformed := slices.Equal(k.codes, codes) && (len(codes) == 0 || k.shown == g.now().events[at.title])
		if g.now().waits[at] { // she has seen the event when she joined the list, or in a message
			isInformed = isInformed && slices.Contains(k.seen, g.now().events[at.title])
		}
		switch {
		case isInformed && len(codes) > 0:
			g.cases["informed"]++
		case isInformed:
		case untold[at]:
			g.cases["untold"]++
		default:
			g.Fatalf("%v knows %v and %v, but the truth is %v and %v", at, k.codes, k.shown, codes, g.now().events[at.title])
		}
	}

	for _, name := range names {
		read, written := g.notesRead[name], g.notesWritten[name]
		if len(read) > len(written) || !slices.Equal(read, written[:len(read)]) {
			g.Fatalf("%s has read the notes %v, want %v", name, read, written)
		}
		g.cases["note"] += len(read)
		for _, missing := range written[len(read):] {
			if !untold[seat{name, g.noteTitles[missing]}] {
				g.Fatalf("%s lacks note %d, and is not listed as untold", name, missing)
			}
		}
	}
}
