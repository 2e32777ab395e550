package fsm

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// guestScenario has the events pan and lear. Ann has booked two seats of pan, with the tickets 1 and 2.
func guestScenario(t *testing.T) scenario {
	s := maxLevelScenario(t)
	s.ok(s.event("pan", 9, dems.Details{}), s.event("lear", 9, dems.Details{}), s.seats(dems.BookEvent, "ann", "pan*2"))
	return s
}

// guestMachine returns a machine with every kind of mark.
func guestMachine(t *testing.T) *Machine {
	s := guestScenario(t)
	s.ok(putName("ann", "Ann"), erasure("ann"), s.seats(dems.CancelEvent, "ann", "pan"), s.link("pan", "bob", 7))
	return s.machine
}

// link returns the command that links keys to customer.
func (s scenario) link(event, customer string, keys ...dems.GuestKey) dems.Command {
	request := cluster.GuestLinks{Event: s.item(event).Event}
	for _, key := range keys {
		request.Links = append(request.Links, dems.GuestLink{Key: key, Customer: s.user(customer)})
	}
	return dems.Command{Op: dems.LinkGuests, By: user(testManager), Payload: new(cluster.Append(nil, &request, cluster.GuestLinksFields))}
}

func (s scenario) guestSearch(event string) cluster.GuestSearch {
	return cluster.GuestSearch{Event: s.item(event).Event, City: user(testManager).City}
}

func (s scenario) guestPage(search cluster.GuestSearch) cluster.GuestPage {
	s.t.Helper()
	page, err := cluster.DecodeGuestPage(s.machine.Query(&cluster.Query{Kind: cluster.GuestQuery, Guests: &search}).Result)
	if err != nil {
		s.t.Fatal(err)
	}
	return page
}

func (s scenario) mark(kind cluster.GuestMarkKind, customer string) cluster.GuestMark {
	return cluster.GuestMark{Kind: kind, Key: dems.GuestKey(s.user(customer).Fingerprint())}
}

// wantMarks checks the record of event in a machine that is restored from a snapshot, which also checks the digest and
// the invariants.
func (s scenario) wantMarks(event string, want ...cluster.GuestMark) {
	s.t.Helper()
	if _, err := ReadOutline(bytes.NewReader(snapshotBytes(s.t, s.machine.Snapshot())), s.machine.cities); err != nil {
		s.t.Fatal(err)
	}
	s.restart()
	if got := s.guestPage(s.guestSearch(event)).Marks; !slices.Equal(got, want) {
		s.t.Errorf("%s has the marks %+v, want %+v", event, got, want)
	}
}

func TestEventRemembersWhoHasLeft(t *testing.T) {
	for name, test := range map[string]struct {
		commands func(s scenario) []dems.Command
		left     string
		order    bool // bob's order o1 has left
	}{
		"cancellation": {left: "ann", commands: func(s scenario) []dems.Command {
			return []dems.Command{s.seats(dems.CancelEvent, "ann", "pan")}
		}},
		"swap": {left: "ann", commands: func(s scenario) []dems.Command { return []dems.Command{s.swap("ann", "pan", "lear")} }},
		"last ticket": {left: "ann", commands: func(s scenario) []dems.Command {
			return []dems.Command{s.ticket(dems.CancelTicket, testManager, 1), s.ticket(dems.CancelTicket, testManager, 2)}
		}},
		"cancelled order": {left: "bob", order: true, commands: func(s scenario) []dems.Command {
			return []dems.Command{s.bookOrder("bob/o1", "pan*1"), s.orderCommand(dems.CancelOrder, "bob/o1")}
		}},
		"changed order": {left: "bob", order: true, commands: func(s scenario) []dems.Command {
			return []dems.Command{s.bookOrder("bob/o1", "pan*1 lear*1"), s.bookOrder("bob/o1", "lear*1")}
		}},
		"transfer": {left: "bob", commands: func(s scenario) []dems.Command {
			transfer := s.ticket(dems.ReplaceTicket, testManager, 3)
			transfer.Customer = s.user("cat")
			return []dems.Command{s.seats(dems.BookEvent, "bob", "pan*1"), transfer}
		}},
		"one of two orders": {order: true, commands: func(s scenario) []dems.Command {
			return []dems.Command{s.bookOrder("bob/o1", "pan*1"), s.bookOrder("bob/o2", "pan*1"), s.orderCommand(dems.CancelOrder, "bob/o1")}
		}},
		"one of two tickets": {commands: func(s scenario) []dems.Command {
			return []dems.Command{s.ticket(dems.CancelTicket, testManager, 1)}
		}},
		"replaced ticket": {commands: func(s scenario) []dems.Command {
			return []dems.Command{s.seats(dems.BookEvent, "bob", "pan*1"), s.ticket(dems.ReplaceTicket, testManager, 3)}
		}},
		"released holds": {commands: func(s scenario) []dems.Command {
			return []dems.Command{
				s.seats(dems.HoldSeat, "bob", "pan*1"), s.seats(dems.ReleaseHold, "bob", "pan"),
				s.holdOrder("cat/o1", time.Minute, "pan*1"), s.orderCommand(dems.CancelOrder, "cat/o1"),
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := guestScenario(t)
			s.ok(test.commands(s)...)

			var want []cluster.GuestMark
			if test.left != "" {
				want = append(want, s.mark(cluster.GuestLeft, test.left))
			}
			if order := (dems.OrderKey{Customer: s.user("bob"), ID: "o1"}); test.order {
				want = append(want, cluster.GuestMark{Kind: cluster.GuestLeft, Key: dems.GuestKey(order.Fingerprint())})
			}
			slices.SortFunc(want, func(a, b cluster.GuestMark) int { return cmp.Compare(a.Key, b.Key) })
			s.wantMarks("pan", want...)
			s.wantMarks("lear")
		})
	}
}

func TestGuestRecordLastsAsLongAsItsEvent(t *testing.T) {
	s := guestScenario(t)
	query := cluster.Query{Kind: cluster.GuestQuery, Guests: new(s.guestSearch("pan"))}
	s.ok(putName("ann", "Ann"), s.seats(dems.HoldSeat, "ann", "lear*1"), s.link("lear", "cat", 1))
	for _, command := range []dems.Command{erasure("ann"), s.link("pan", "bob", 7), s.seats(dems.CancelEvent, "ann", "pan")} {
		before, savepoint := s.machine.Query(&query), s.machine.Savepoint()
		s.ok(command)
		if after := s.machine.Query(&query); after.Version <= before.Version {
			t.Errorf("%s has left the version at %d", command.Op, after.Version)
		}
		if earlier, err := savepoint.Restore(); err != nil || !reflect.DeepEqual(earlier.Query(&query), before) {
			t.Errorf("%s has changed an earlier savepoint (%v)", command.Op, err)
		}
	}

	s.restore()
	s.raiseWithID(cluster.MaxLevel, cluster.ID{2})
	linked := cluster.GuestMark{Kind: cluster.GuestLinked, Key: 7, Customer: s.user("bob")}
	s.wantMarks("pan", s.mark(cluster.GuestLeft, "ann"), s.mark(cluster.GuestErased, "ann"), linked)

	s.ok(s.seats(dems.BookEvent, "dan", "pan*1"), s.removal("pan", dems.CancelBookings))
	s.wantMarks("pan")
	s.ok(s.event("pan", 9, dems.Details{}))
	s.wantMarks("pan")
	s.wantMarks("lear", cluster.GuestMark{Kind: cluster.GuestLinked, Key: 1, Customer: s.user("cat")})
}

func TestLinksBelongToOneCityAndAreLimited(t *testing.T) {
	s := guestScenario(t)
	s.wantCode(dems.ForbiddenRole, s.by("ann", s.link("pan", "ann", 1)))
	s.wantCode(dems.InvalidUserID, s.link("pan", testManager, 1))
	s.wantCode(dems.EventNotFound, s.link("gala", "ann", 1))

	s.machine.limits.guestLinks = 2
	s.want(dems.OK, s.link("pan", "ann", 1, 2))
	s.want(dems.PreconditionFailed, s.link("pan", "cat", 1, 3))
	s.want(dems.OK, s.link("pan", "bob", 2))
	s.want(dems.OK, s.by("MTLM0001", s.link("pan", "dan", 1, 4)))
	s.wantMarks("pan",
		cluster.GuestMark{Kind: cluster.GuestLinked, Key: 1, Customer: s.user("ann")},
		cluster.GuestMark{Kind: cluster.GuestLinked, Key: 2, Customer: s.user("bob")})
}

func TestEventsFromBeforeTheRaiseAreInherited(t *testing.T) {
	s := waitingScenario(t, cluster.Level10, dems.Details{})
	s.offerSeat()
	s.wantCode(dems.UpgradeRequired, s.link("pan", "ann", 1))

	s.raiseTo(cluster.Level11)
	s.ok(s.event("pan", 5, dems.Details{}), s.event("lear", 5, dems.Details{}))
	s.wantMarks("pan")
	for event, want := range map[string]bool{"pan": true, "lear": false, "gala": false} {
		if got := s.guestPage(s.guestSearch(event)).Inherited; got != want {
			t.Errorf("%s is inherited: %t, want %t", event, got, want)
		}
	}
}

func TestGuestSecretSurvivesARestoreAndDiffersBetweenClusters(t *testing.T) {
	s := maxLevelScenario(t) // it has issued no ticket, so the restore replaces its key of ticket codes
	secret := s.guestPage(cluster.GuestSearch{}).Secret
	s.restore()
	s.raiseWithID(cluster.MaxLevel, cluster.ID{2})
	if got := s.guestPage(cluster.GuestSearch{}).Secret; got != secret {
		t.Errorf("the restored cluster has the secret %x, want %x", got, secret)
	}

	other := scenario{newHarness(t)}
	other.configure("n1 n2 n3")
	other.raiseWithID(cluster.MaxLevel, cluster.ID{3})
	if got := other.guestPage(cluster.GuestSearch{}).Secret; got == secret {
		t.Errorf("another cluster also has the secret %x", got)
	}
}
