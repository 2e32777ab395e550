package outbox_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/internal/mail/message"
	"dems/test/testscale"
)

var (
	names  = []string{"ann", "bob", "cat", "dan"}
	titles = []string{"Gala", "Talk", "Fair"}

	ticketCode = regexp.MustCompile(`\b[A-Z2-7]{26}\b`)
)

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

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
		commandFor(dems.JoinWaitlist, name, title), update(title, dems.Details{Venue: pick(random, "Cellar", "Garden")}),
		addEvent(title, 3+seats), addEvent(other, 4), pick(random, remove(title), rebook(title, other)),
	)
}

// latestNews has the passage of the latest message about each event, by address and title.
type latestNews map[[2]string]string

// read notes what a guest learns from m. A line with a title begins the passage about that event.
func (b latestNews) read(m *message.Message) {
	var current [2]string
	for line := range strings.Lines(m.Text) {
		at := slices.IndexFunc(titles, func(title string) bool { return strings.Contains(line, title) })
		switch {
		case strings.HasPrefix(line, "Previously"): // an outdated time or venue
		case at < 0:
			b[current] += line
		case strings.HasPrefix(line, "This replaces"): // the guest no longer has tickets for that event
			delete(b, [2]string{m.To, titles[at]})
		default:
			current = [2]string{m.To, titles[at]}
			b[current] = ""
		}
	}
}

// expectUpToDate compares b with the cluster, and returns the number of tickets.
func (w *world) expectUpToDate(b latestNews) (count int) {
	for _, name := range names {
		for _, title := range titles {
			var want []string
			for _, ticket := range w.tickets(name, title) {
				want = append(want, ticket.Code.String())
			}
			count += len(want)

			passage, current := b[[2]string{name + "@example.org", title}], w.try(dems.Command{Op: dems.GetEvent, Event: event(title)})
			if !slices.Equal(ticketCode.FindAllString(passage, -1), want) || len(want) > 0 && !strings.Contains(passage, current.Event.Details.Venue) {
				w.Fatalf("%s has %v for %s (%+v), but was last told:\n%s", name, want, title, current.Event.Details, passage)
			}
		}
	}
	return count
}

func TestLatestMessagesAgreeWithTheTickets(t *testing.T) {
	for seed := range testscale.Of[uint64](4, 200) { // in a short run, and in a full one
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inWorld(t, func(w *world) {
				random, told, compared := rand.New(rand.NewPCG(seed, 0)), latestNews{}, 0
				w.capacity = pick(random, 2, 1000) // an outbox that is often full, or never
				w.do(putContact("cat", "cat"), putContact("dan", "dan"), addEvent("Fair", 4))
				f := w.start("fe1")
				w.expectNoMail(promptly)

				for range 6 {
					for range 30 {
						w.try(w.randomCommand(random))
						time.Sleep(pick(random, 0, 0, 5*time.Millisecond, 255*time.Millisecond)) // the sender polls every 250 ms
						f = w.disturb(random, f)
					}

					// End all failures, and leave enough time for a takeover (30 s) and for retries.
					w.respond(accepted, everyAddress)
					f.losesResponses.Store(false)
					for _, m := range w.receive(90 * time.Second) {
						told.read(m)
					}
					compared += w.expectUpToDate(told)
				}
				if compared == 0 {
					w.Error("nobody ever had a ticket")
				}
			})
		})
	}
}

// disturb sometimes causes a failure, and returns the front end that runs afterwards.
func (w *world) disturb(random *rand.Rand, f frontEnd) frontEnd {
	switch random.IntN(25) { // nothing happens in the other 21 cases
	case 0, 1:
		w.respond(pick(random, accepted, overQuota, serverDown), pick(random, everyAddress, "ann"))
	case 2:
		f.losesResponses.Store(!f.losesResponses.Load())
	case 3:
		f.kill()
		return w.start(pick(random, "fe1", "fe1", "fe2")) // a restart, or less often a takeover
	}
	return f
}
