package outbox_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/frontend/internal/outbox"
	"dems/test/testscale"
)

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

// randomEdit has few values, so that events often move there and back.
func randomEdit(random *rand.Rand, title string) dems.Command {
	return update(title, pick(random,
		dems.Details{Venue: pick(random, "Attic", "Cellar", "cellar", "Garden")},
		dems.Details{Date: pick(random, inMay, inJune, inJuly)},
		dems.Details{StartTime: dems.NewTimeOfDay(pick(random, 18, 19), 0)},
	))
}

func (w *world) randomCommand(random *rand.Rand) dems.Command {
	name, title, other, seats := pick(random, names...), pick(random, titles...), pick(random, titles...), 1+random.Uint32N(2)
	ticket := uint64(1) // if the guest has none; the command may then be rejected
	if tickets := w.tickets(name, title); len(tickets) > 0 {
		ticket = pick(random, tickets...).Number
	}
	return pick(random,
		book(name, title, seats), book(name, title, 1), swap(name, title, other), commandFor(dems.CancelEvent, name, title),
		order(name, seats, title), order(name, seats, title, other), held(order(name, 2, title)), cancelOrder(name),
		onTicket(dems.CancelTicket, ticket), onTicket(dems.ReplaceTicket, ticket), transfer(ticket, pick(random, names...)),
		commandFor(dems.JoinWaitlist, name, title), outbox.ResendCommand(guest(name), event(title)),
		randomEdit(random, title), randomEdit(random, title), randomEdit(random, "Gala"), randomEdit(random, "Gala"),
		addEvent(title, 3+seats), addEvent(other, 4), pick(random, remove(title), rebook(title, other)),
	)
}

// story plays random commands and failures, and has the model's guests read the messages.
type story struct {
	*guests
	random *rand.Rand
	sender frontEnd
	notes  int
	// isCalm is set if no sender dies, and no response is lost. Nothing may be repeated then.
	isCalm bool
}

func (s *story) step() {
	if s.random.IntN(8) == 0 {
		s.writeNote()
	} else {
		command := s.randomCommand(s.random)
		if s.try(command).Code == dems.OK {
			s.observe()
			s.Logf("%s %s %s %s: %v", time.Now().Format(time.StampMilli), command.Op, command.Customer, command.Event.ID, s.now().events)
		}
	}

	// The sender polls every 250 ms, a delivery takes 10 ms, and edits settle after a minute.
	pause := pick(s.random, 0, 0, 5*time.Millisecond, 255*time.Millisecond, 255*time.Millisecond)
	if s.random.IntN(12) == 0 {
		pause = time.Minute
	}
	time.Sleep(pause)
	s.disturb()
}

func (s *story) writeNote() {
	s.notes++
	title := pick(s.random, titles...)
	if s.try(note(title, fmt.Sprint("Note ", s.notes))).Code == dems.OK {
		s.noteWritten(s.notes, title)
	}
}

func (s *story) disturb() {
	switch n := s.random.IntN(30); {
	case n < 4:
		s.respond(pick(s.random, accepted, accepted, overQuota, serverDown, greylisted, deferredAtData), pick(s.random, everyAddress, "ann"))
	case s.isCalm:
	case n == 4:
		s.sender.losesResponses.Store(!s.sender.losesResponses.Load())
	case n == 5:
		s.respond(unanswered, pick(s.random, everyAddress, "ann"))
	case n == 6: // it continues to deliver, but records nothing
		s.sender.cannotWrite.Store(!s.sender.cannotWrite.Load())
	case n == 7:
		s.sender.kill()
		s.sender = s.start(pick(s.random, "fe1", "fe1", "fe2")) // a restart, or less often a takeover
	case n == 8:
		s.sender.stop()
		s.sender = s.start("fe3")
	}
}

// recover ends the failures, except that one guest's mail may still be refused. It returns her name, or "".
func (s *story) recover() (refused string) {
	s.respond(accepted, everyAddress)
	if refused = pick(s.random, "", "ann"); refused != "" {
		s.respond(greylisted, refused)
	}
	s.sender.losesResponses.Store(false)
	s.sender.cannotWrite.Store(false)

	// Retries can be half an hour apart.
	for range 35 {
		time.Sleep(time.Minute)
		isDone := true
		for _, unsent := range s.sender.untold(dems.EventKey{}) {
			isDone = isDone && unsent.Customer == guest(refused) && unsent.State == "refused"
		}
		if isDone {
			break
		}
	}
	return refused
}

func TestGuestsLearnTheTruthOrAreListedAsUntold(t *testing.T) {
	var mu sync.Mutex
	checked := map[string]int{}
	t.Run("seeds", func(t *testing.T) {
		for seed := range testscale.Of[uint64](12, 600) { // in a short run, and in a full one
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				inWorld(t, func(w *world) {
					cases := playStory(w, seed)
					mu.Lock()
					defer mu.Unlock()
					for statement, count := range cases {
						checked[statement] += count
					}
				})
			})
		}
	})

	t.Log(checked)
	for _, statement := range []string{"tickets", "removal", "cancelled tickets", "previously", "repeat", "note", "informed", "untold", "still waiting"} {
		if checked[statement] == 0 {
			t.Errorf("no story had a case of %q", statement)
		}
	}
}

// playStory returns how often it has checked each kind of statement.
func playStory(w *world, seed uint64) map[string]int {
	random := rand.New(rand.NewPCG(seed, 0))
	w.capacity = pick(random, 2, 1000, 1000) // an outbox that is often full, or never
	w.perMinute = pick(random, 0, 0, 60.0)
	w.do(putContact("cat", "cat"), putContact("dan", "dan"), addEvent("Fair", 4))

	s := &story{guests: newGuests(w), random: random, sender: w.start("fe1"), isCalm: seed%2 == 0}
	s.mayRepeat = !s.isCalm
	s.mayForget = !s.isCalm && w.capacity == 2
	w.expectNoMail(promptly)

	for range 4 {
		for range 40 {
			s.step()
		}
		refused := s.recover()
		for _, m := range w.receive(0) {
			s.read(m)
		}
		s.expectInformed(s.sender, refused)
	}
	return s.cases
}
