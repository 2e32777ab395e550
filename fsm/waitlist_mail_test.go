package fsm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// waitingScenario returns a scenario at level in which mail is on, and Dan has the only seat of "pan". Ann and then Bob
// wait for it, and have addresses. Offers last an hour, unless details say otherwise.
func waitingScenario(t *testing.T, level cluster.Level, details dems.Details) scenario {
	h := newHarness(t)
	h.configure("n1 n2 n3")
	raise := raiseWithMembers(level, "n1 n2 n3")
	raise.Secret = [16]byte{1}
	h.mustChange(raise)
	h.stamped = true
	h.now = time.Date(2031, 4, 1, 12, 0, 0, 0, time.UTC)

	s := scenario{h}
	if details.OfferSeconds == 0 {
		details.OfferSeconds = 3600
	}
	s.ok(forceOutbox(cluster.OutboxRunning), putAccount("ann", "ann@example.org"), putAccount("bob", "bob@example.org"),
		s.event("pan", 1, details), s.seats(dems.BookEvent, "dan", "pan*1"),
		s.seats(dems.JoinWaitlist, "ann", "pan*1"), s.seats(dems.JoinWaitlist, "bob", "pan*1"))
	return s
}

// offerSeat frees Dan's seat, which is offered to Ann.
func (s scenario) offerSeat() { s.ok(s.seats(dems.CancelEvent, "dan", "pan")) }

// unsentOfferMachine returns a machine with two unsent offers.
func unsentOfferMachine(t *testing.T) *Machine {
	s := waitingScenario(t, cluster.MaxLevel, dems.Details{})
	s.ok(s.event("pan", 3, dems.Details{}))
	return s.machine
}

// offerTo returns when the offer of "pan" to customer expires, or zero if there is none.
func (s scenario) offerTo(customer string) time.Time {
	h, _ := s.machine.customer(s.user(customer)).plainHold(s.machine.eventIfValid(s.item("pan").Event))
	if !h.offer {
		return time.Time{}
	}
	return instant(h.expires)
}

// awaitExpiry applies time entries as a leader would until Ann has lost her offer, and returns how long that took.
func (s scenario) awaitExpiry() time.Duration {
	began := s.now
	for expires := s.offerTo("ann"); !expires.IsZero(); expires = s.offerTo("ann") {
		s.tick(max(expires.Sub(s.now), 0))
	}
	return s.now.Sub(began)
}

func (s scenario) reportOffer(customer string, state cluster.OfferMail) dems.Command {
	report := cluster.OfferReport{Customer: s.user(customer), Event: s.item("pan").Event, Expires: s.now, State: state}
	if expires := s.offerTo(customer); !expires.IsZero() {
		report.Expires = expires
	}
	return s.writeOutbox(cluster.OutboxWrite{Offers: []cluster.OfferReport{report}})
}

// failedAttempt reports an attempt that has shown nothing about the address of customer.
func (s scenario) failedAttempt(customer string) dems.Command {
	return s.writeOutbox(cluster.OutboxWrite{Offers: []cluster.OfferReport{{Customer: s.user(customer), Event: s.item("pan").Event}}})
}

func (s scenario) renewal(customer string) dems.Command {
	return dems.Command{Op: dems.RenewOffer, Customer: s.user(customer), Payload: new(cluster.Append(nil, new(s.item("pan").Event), (*cluster.Codec).Event))}
}

// changes lists the changes of the last entry, each as "offset operation customer event".
func (s scenario) changes() string {
	var all []string
	for _, f := range factsOf(s.t, s.last.Facts) {
		all = append(all, fmt.Sprint(f.ID.Offset, " ", f.Op(), " ", f.Command.Customer.Name, " ", f.Command.Event.ID.Name))
	}
	return strings.Join(all, ", ")
}

func TestErasureEndsWaitsAndOffers(t *testing.T) {
	for level, want := range map[cluster.Level]struct{ changes, effects string }{
		cluster.Level10: {changes: "1 bookEvent eve talk"},
		cluster.Level11: {"0 leaveWaitlist ann lear, 1 releaseHold ann pan, 3 bookEvent eve talk", "TORC:bob held waitlist"},
	} {
		s := waitingScenario(t, level, dems.Details{})
		s.offerSeat()
		s.ok(s.event("lear", 1, dems.Details{}), s.seats(dems.BookEvent, "dan", "lear*1"), s.seats(dems.JoinWaitlist, "ann", "lear*1"),
			s.event("talk", 9, dems.Details{}), s.seats(dems.HoldSeat, "ann", "talk*1"),
			s.event("gala", 9, dems.Details{}), s.seats(dems.BookEvent, "ann", "gala*1"))

		s.wantCode(dems.PreconditionFailed, contactCommand(dems.EraseContact, "ann", cluster.ContactChange{If: dems.Precondition{Revision: 1}}))
		erase := withKey(s.by("TORC:ann", erasure("ann")), "once")
		s.do(erase, s.seats(dems.BookEvent, "eve", "talk*1"))
		s.wantText(s.changes(), want.changes)
		s.wantEffects(s.effects(), want.effects)
		s.wantText(s.view("talk").Held+s.view("gala").Booked, "2") // her own hold and her ticket stay

		s.ok(erase) // a retry
		s.wantText(s.changes(), "")
	}
}

func TestPruningEndsWaits(t *testing.T) {
	s := waitingScenario(t, cluster.Level11, dems.Details{})
	s.ok(forceOutbox(cluster.OutboxStopped), contactCommand(dems.EraseContact, "ann", cluster.ContactChange{Before: dems.Date{Year: 32, Month: 1, Day: 1}}))
	s.wantText(s.changes(), "0 leaveWaitlist ann pan")
}

func TestMoveNamesTheWaitingList(t *testing.T) {
	for level, want := range map[cluster.Level]string{cluster.Level10: "[]", cluster.Level11: "[TORC:ann TORC:bob]"} {
		s := waitingScenario(t, level, dems.Details{})
		s.ok(s.event("pan", 2, dems.Details{Venue: "Cellar"})) // Ann gets an offer in the same change
		change, _ := factsOf(t, s.last.Facts)[0].Change()
		s.wantText(change.Waitlist, want)

		isForBob := (&dems.ChangeFilter{Customer: s.user("bob")}).Matches(&change)
		if seen := change.SeenBy(s.user("bob")).Waitlist; isForBob != (level == cluster.Level11) || len(seen) > 1 {
			t.Errorf("at level %d, Bob's feed has the change: %t, with the list %v", level, isForBob, seen)
		}
	}
}

func TestLetterCanIncludeTheWaitingList(t *testing.T) {
	letter := func(s scenario, includesWaitlist bool) dems.Command {
		request := cluster.MailRequest{Event: s.item("pan").Event, Shared: "Bring a coat.", IncludesWaitlist: includesWaitlist}
		return dems.Command{Op: dems.QueueMail, By: user(testManager), Payload: new(cluster.Append(nil, &request, cluster.MailRequestFields))}
	}

	s := waitingScenario(t, cluster.Level11, dems.Details{})
	s.offerSeat()
	s.wantText(s.ok(letter(s, false)).Count, "0")
	s.wantText(s.ok(letter(s, true)).Count, "2") // Ann has an offer, and Bob waits

	// The nodes of 0.12.0 can't decode the new fields, and those beside them must give the same result.
	s = waitingScenario(t, cluster.Level10, dems.Details{})
	s.wantCode(dems.MalformedRequest, letter(s, true))
	s.wantCode(dems.MalformedRequest, s.reportOffer("ann", cluster.OfferSettled))
	s.wantCode(dems.UpgradeRequired, s.renewal("ann"))
}

func TestHowLongAnUnsentOfferLasts(t *testing.T) {
	const hour, extended = time.Hour, time.Hour + 72*time.Hour
	undeliverable := contactCommand(dems.MarkUndeliverable, "ann", cluster.ContactChange{Address: "ann@example.org"})
	report := func(states ...cluster.OfferMail) func(scenario) {
		return func(s scenario) {
			for _, state := range states {
				s.ok(s.reportOffer("ann", state))
			}
		}
	}
	send := func(commands ...dems.Command) func(scenario) { return func(s scenario) { s.ok(commands...) } }

	// The offer is made on 1 April at 12:00 UTC.
	for name, test := range map[string]struct {
		details       dems.Details
		before, after func(scenario) // the offer is made
		want          time.Duration
	}{
		"nobody sends it":       {want: extended},
		"it lasts a second":     {details: dems.Details{OfferSeconds: 1}, want: time.Second + 72*hour},
		"mail is paused":        {before: send(forceOutbox(cluster.OutboxPaused)), want: extended},
		"an attempt has failed": {after: report(cluster.OfferUnsent), want: extended},
		"it has been sent":      {after: report(cluster.OfferSettled, cluster.OfferUnsent), want: hour},

		"mail is off":             {before: send(forceOutbox(cluster.OutboxStopped)), want: hour},
		"the message is dropped":  {after: send(outboxCommand(cluster.OutboxWrite{IsForced: true, DropsAll: true})), want: hour},
		"she has no address":      {before: send(putName("ann", "Ann")), want: hour},
		"her address comes later": {before: send(putName("ann", "Ann")), after: send(putAccount("ann", "a@example.org")), want: hour},
		"her address is removed":  {after: send(putName("ann", "Ann"), putAccount("ann", "a@example.org")), want: hour},
		"it is undeliverable":     {after: send(undeliverable), want: hour},
		"it is refused":           {after: report(cluster.OfferRefused), want: hour},
		"the fault was not hers":  {after: report(cluster.OfferRefused, cluster.OfferUnsent), want: extended},
		"it is refused before an outage": {want: hour, after: func(s scenario) {
			s.ok(s.reportOffer("ann", cluster.OfferRefused))
			s.ok(s.failedAttempt("ann"))
		}},
		"it is corrected": {want: extended, after: func(s scenario) {
			s.ok(s.reportOffer("ann", cluster.OfferRefused), undeliverable, putAccount("ann", "a@example.org"))
		}},

		"sales close":        {details: dems.Details{Closes: time.Date(2031, 4, 1, 14, 30, 0, 0, time.UTC)}, want: 150 * time.Minute},
		"sales close sooner": {details: dems.Details{Closes: time.Date(2031, 4, 1, 12, 30, 0, 0, time.UTC)}, want: hour},
		"the show starts": {
			details: showAt("2031-04-01 19:30"), before: func(s scenario) { s.setTimeZone("America/Toronto") },
			want: 11*hour + 30*time.Minute, // 23:30 UTC
		},
		"it has no start time": {details: showAt("2031-04-02"), before: func(s scenario) { s.setTimeZone("UTC") }, want: 12 * hour},
		"its city has no zone": {details: showAt("2031-04-02 20:00"), want: 18 * hour}, // 06:00 UTC, when it is 20:00 at UTC+14
	} {
		t.Run(name, func(t *testing.T) {
			s := waitingScenario(t, cluster.Level11, test.details)
			if test.before != nil {
				test.before(s)
			}
			s.offerSeat()
			if test.after != nil {
				test.after(s)
			}

			s.restart()
			index := s.index
			if got := s.awaitExpiry(); got != test.want {
				t.Errorf("the offer has lasted %v, want %v", got, test.want)
			}
			if entries := s.index - index; entries > 300 {
				t.Errorf("that took %d log entries", entries)
			}
		})
	}

	s := waitingScenario(t, cluster.Level10, dems.Details{})
	s.offerSeat()
	s.wantText(s.awaitExpiry(), hour.String())
}

func TestLateMessageRenewsItsOffer(t *testing.T) {
	s := waitingScenario(t, cluster.Level11, dems.Details{})
	s.offerSeat()
	first := s.offerTo("ann")

	s.tick(30 * time.Minute)
	s.ok(s.renewal("ann"), s.renewal("bob")) // half of her time is left, and he has no offer
	s.wantText(s.offerTo("ann"), first.String())

	s.tick(time.Minute)
	s.wantCode(dems.ForbiddenRole, s.by("TORC:ann", s.renewal("ann")))
	s.do(s.renewal("ann"), s.renewal("ann")) // the second is a retry
	s.wantText(s.changes(), "0 extendOffer ann pan")
	s.wantText(s.offerTo("ann").Sub(s.now), "1h0m0s")

	s.ok(s.reportOffer("ann", cluster.OfferSettled))
	s.tick(59 * time.Minute)
	s.ok(s.renewal("ann"))
	s.wantEffects(s.tick(time.Minute), "TORC:ann released expired, TORC:bob held waitlist")
}

func TestEditShortensAnExtension(t *testing.T) {
	at := func(hour, minute int) time.Time { return time.Date(2031, 4, 1, hour, minute, 0, 0, time.UTC) }
	extendedOffer := func(t *testing.T) scenario { // from 13:00 to 14:00
		s := waitingScenario(t, cluster.Level11, showAt("2031-04-01 20:00"))
		s.setTimeZone("UTC")
		s.offerSeat()
		s.tick(time.Hour)
		return s
	}
	closing := dems.Details{Closes: at(13, 30)}

	for name, test := range map[string]struct {
		edit dems.Details
		want time.Time
	}{
		"sales close sooner":      {closing, at(13, 30)},
		"the show starts sooner":  {showAt("2031-04-01 13:20"), at(13, 20)},
		"before the first expiry": {dems.Details{Closes: at(12, 30)}, at(13, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			s := extendedOffer(t)
			s.do(s.event("pan", omitCapacity, test.edit), s.event("lear", 1, dems.Details{}))
			s.wantText(s.changes(), "0 addEvent  pan, 1 extendOffer ann pan, 2 addEvent  lear")
			change, _ := factsOf(t, s.last.Facts)[1].Change()
			s.wantText(change.Expires, test.want.String())
			s.restart()
			s.wantText(s.awaitExpiry(), test.want.Sub(at(13, 0)).String())
		})
	}

	for state, want := range map[cluster.OfferMail]time.Time{cluster.OfferSettled: at(14, 0), cluster.OfferUnsent: at(13, 30)} {
		s := extendedOffer(t)
		s.ok(s.renewal("ann"), s.event("pan", omitCapacity, closing)) // during an attempt
		s.restart()
		s.wantText(s.offerTo("ann"), at(14, 0).String())
		s.ok(s.reportOffer("ann", state))
		s.ok(s.event("pan", omitCapacity, closing))
		s.wantText(s.offerTo("ann"), want.String())
	}
}

func TestOfferOutlastsAnOutageOfTheWholeCluster(t *testing.T) {
	s := waitingScenario(t, cluster.Level11, dems.Details{})
	s.offerSeat()
	s.tick(48 * time.Hour)
	s.wantText(s.offerTo("ann").Sub(s.now), "1h0m0s")
	s.wantEffects(s.tick(48*time.Hour), "TORC:ann released expired, TORC:bob held waitlist")
}

func TestLateReportLeavesTheNextOfferUnsent(t *testing.T) {
	s := waitingScenario(t, cluster.Level11, dems.Details{})
	s.offerSeat()
	late := s.reportOffer("ann", cluster.OfferSettled)
	s.tick(time.Minute)
	s.ok(s.seats(dems.ReleaseHold, "ann", "pan"), s.seats(dems.JoinWaitlist, "ann", "pan*1"), s.seats(dems.ReleaseHold, "bob", "pan"), late)
	s.wantText(s.awaitExpiry(), "73h0m0s")
}

// The ledger knows the limits of extensions, and rebuilds the state from the changes alone.
func TestWaitingListsAndMailAgainstTheLedger(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := waitingScenario(t, cluster.MaxLevel, dems.Details{})
		consumer := newFeedConsumer(t, s.machine.Picture())
		consumer.setTime(s.now, s.machine.catalogue.settings, uint8(cluster.MaxLevel))

		for range 200 {
			name := []string{"ann", "bob", "cat", "dan"}[random.IntN(4)]
			commands := []dems.Command{
				s.seats(dems.JoinWaitlist, name, "pan*1"), s.seats(dems.JoinWaitlist, name, "pan*1"), s.seats(dems.BookEvent, name, "pan*1"),
				s.seats(dems.CancelEvent, name, "pan"), putAccount(name, name+"@example.org"), erasure(name), s.renewal(name),
				s.reportOffer(name, cluster.OfferMail(random.IntN(3))), s.failedAttempt(name),
				s.event("pan", 0, dems.Details{Closes: s.now.Add(time.Duration(1+random.IntN(30)) * time.Minute)}),
				s.event("pan", 0, dems.Details{Venue: name, Closes: s.now.Add(time.Duration(1+random.IntN(200)) * time.Hour)}),
			}
			isErased := false
			if choice := random.IntN(len(commands) + 2); choice < len(commands) {
				result := s.try(commands[choice])
				isErased = commands[choice].Op == dems.EraseContact && result.Code == dems.OK
			} else {
				s.tick(time.Duration(random.IntN(90)) * time.Minute)
			}

			for _, fact := range factsOf(t, s.last.Facts) {
				consumer.follow(&fact)
				seen[fact.Op()] = true
				seen["waitlist"] = seen["waitlist"] || len(fact.Waitlist) > 0
			}

			// The feed doesn't show erasures, so the ledger can't check this.
			if schedule, _ := s.schedule(name); isErased && len(schedule.Waits)+len(schedule.Holds) > 0 {
				t.Fatalf("seed %d: after the erasure, %s has the waits %v and the offers %v", seed, name, schedule.Waits, schedule.Holds)
			}
		}
		consumer.compare(s.machine.Picture())
		s.restart()
	}

	for _, name := range []string{"extendOffer", "expireHold", "leaveWaitlist", "releaseHold", "waitlist"} { // only erasures leave and release
		if !seen[name] {
			t.Errorf("no change had %s", name)
		}
	}
}
