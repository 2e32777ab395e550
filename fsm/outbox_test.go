package fsm

import (
	"bytes"
	"slices"
	"testing"

	"dems"
	"dems/cluster"
)

// The outbox is the replicated queue of email to guests. Front ends read the change feed, and add messages with
// writeOutbox. Each record is in a lane, such as those for messages that wait to be sent, for messages that the mail
// server has refused, and for text that messages share.

func outboxCommand(write cluster.OutboxWrite) dems.Command {
	return dems.Command{Op: dems.WriteOutbox, Payload: new(cluster.Append(nil, &write, cluster.OutboxWriteFields))}
}

// forceOutbox returns a command that sets the outbox's mode, whatever its current state is.
func forceOutbox(mode cluster.OutboxMode) dems.Command {
	return outboxCommand(cluster.OutboxWrite{Head: cluster.OutboxHead{Mode: mode}, IsForced: true})
}

func (s scenario) mailToGuests(event string) dems.Command {
	request := cluster.MailRequest{Event: s.event(event, 1, dems.Details{}).Event, Shared: "Bring a coat."}
	return dems.Command{Op: dems.QueueMail, By: user(testManager), Payload: new(cluster.Append(nil, &request, cluster.MailRequestFields))}
}

// mailScenario returns a scenario whose outbox has read the whole feed. Ann and Bob have addresses, and tickets for "pan".
// Cat has a ticket but no address, and so gets no email.
func mailScenario(t *testing.T) scenario {
	s := maxLevelScenario(t)
	for _, command := range []dems.Command{
		s.event("pan", 9, dems.Details{SeatsPerCustomer: 9}), putAccount("ann", "ann@example.org"), putAccount("bob", "bob@example.org"),
		s.bookOrder("ann/o", "pan*2"), s.bookOrder("bob/o", "pan*1"), s.bookOrder("cat/o", "pan*1"), forceOutbox(cluster.OutboxRunning),
	} {
		s.want(dems.OK, command)
	}
	s.want(dems.OK, s.writeOutbox(cluster.OutboxWrite{}))
	return s
}

// outboxMachine returns a machine with two messages and their shared record.
func outboxMachine(t *testing.T) *Machine {
	s := mailScenario(t)
	s.want(dems.OK, s.mailToGuests("pan"))
	return s.machine
}

// writeOutbox returns the command for write, which also moves the outbox to the end of the feed. It is a
// compare-and-swap, so it fails if another write is applied first.
func (s scenario) writeOutbox(write cluster.OutboxWrite) dems.Command {
	write.Head = s.machine.outbox.head
	write.Head.Position = s.machine.history.LastChange()
	return outboxCommand(write)
}

// addMail returns a command that queues a message. It replaces any message with the same customer and topic, which is
// an arbitrary number here.
func (s scenario) addMail(customer string, topic uint64) dems.Command {
	record := cluster.OutboxRecord{OutboxKey: cluster.OutboxKey{Lane: cluster.WaitingLane}, Customer: user("TORC:" + customer), Topic: topic}
	return s.writeOutbox(cluster.OutboxWrite{Added: []cluster.OutboxRecord{record}})
}

func (s scenario) moveMail(customer string, move cluster.OutboxMove) dems.Command {
	record := s.machine.outbox.recordsOf(user("TORC:" + customer))[0]
	move.From, move.Topic = record.OutboxKey, record.Topic
	return s.writeOutbox(cluster.OutboxWrite{Moves: []cluster.OutboxMove{move}})
}

type laneCounts = [cluster.OutboxLanes]int

// wantMail checks the outbox of a machine that is restored from a snapshot, which also checks the digest and invariants.
func (s scenario) wantMail(want laneCounts) {
	s.t.Helper()
	restored, err := Restore(bytes.NewReader(snapshotBytes(s.t, s.machine.Snapshot())), s.machine.cities)
	if err != nil {
		s.t.Fatal(err)
	}
	if got := restored.outbox.counts; got != want {
		s.t.Errorf("the lanes have %v records, want %v", got, want)
	}
}

func TestOnlyOneOfTwoWritesToTheOutboxWins(t *testing.T) {
	s := mailScenario(t)
	facts := s.machine.history.Open.Records
	first, second := s.addMail("ann", 1), s.addMail("bob", 1)
	s.want(dems.OK, first)
	s.want(dems.PreconditionFailed, second)

	s.wantMail(laneCounts{cluster.WaitingLane: 1})
	if s.machine.history.Open.Records != facts {
		t.Error("the outbox has added to the history")
	}
}

// A message that the mail server has refused doesn't count towards waitingMail. Ann's three messages have one topic, so
// only the last remains.
func TestRefusedMailLeavesRoomAndIsBoundedByItsTopic(t *testing.T) {
	s := mailScenario(t)
	s.machine.limits.waitingMail = 1
	for range 3 {
		s.want(dems.OK, s.addMail("ann", 7))
		s.want(dems.OutboxFull, s.addMail("bob", 7))
		s.want(dems.OutboxFull, s.mailToGuests("pan"))
		s.want(dems.OK, s.moveMail("ann", cluster.OutboxMove{Lane: cluster.RefusedLane, Due: 99})) // any time for the retry
	}
	s.wantMail(laneCounts{cluster.RefusedLane: 1})

	s.want(dems.OK, s.writeOutbox(cluster.OutboxWrite{DropsAll: true}))
	s.wantMail(laneCounts{})
}

func TestTextForGuestsIsStoredOnceUntilTheLastIsTold(t *testing.T) {
	s := mailScenario(t)
	s.want(dems.OK, withKey(s.mailToGuests("pan"), "key"))
	s.want(dems.OK, withKey(s.mailToGuests("pan"), "key")) // a retry adds nothing
	s.wantMail(laneCounts{cluster.WaitingLane: 2, cluster.SharedLane: 1})

	s.want(dems.OK, s.moveMail("ann", cluster.OutboxMove{Deletes: true}))
	s.wantMail(laneCounts{cluster.WaitingLane: 1, cluster.SharedLane: 1})
	s.want(dems.OK, erasure("bob"))
	s.wantMail(laneCounts{})
}

func TestPruningSparesUnsentMail(t *testing.T) {
	s := mailScenario(t)
	wantPrunable := func(want ...string) {
		t.Helper()
		// Every contact is older than 2099, so only unsent email can protect it.
		query := cluster.Query{Kind: cluster.ContactListQuery, Contacts: &cluster.ContactSearch{Before: dems.Date{Year: 99, Month: 1, Day: 1}}}
		if got := s.contactIDs(*query.Contacts); !slices.Equal(got, want) {
			t.Errorf("%v can be pruned, want %v", got, want)
		}
		if !bytes.Equal(s.machine.Freeze([]cluster.Query{query}).Query(&query).Result, s.machine.Query(&query).Result) {
			t.Error("a frozen state gives another answer")
		}
	}

	s.want(dems.OK, s.removal("pan", dems.CancelBookings))
	wantPrunable() // the outbox has not read the removal yet
	s.want(dems.OK, s.addMail("ann", 1))
	wantPrunable("bob")
	s.want(dems.OK, s.moveMail("ann", cluster.OutboxMove{Deletes: true}))
	wantPrunable("ann", "bob")
}

func TestRestorePausesTheOutboxUnlessItWasHandedOver(t *testing.T) {
	s := mailScenario(t)
	for i, step := range []struct {
		isHandedOver bool
		want         cluster.OutboxMode
	}{
		{isHandedOver: true, want: cluster.OutboxRunning},
		{isHandedOver: false, want: cluster.OutboxPaused},
		{isHandedOver: true, want: cluster.OutboxPaused}, // a handover doesn't end an earlier pause
	} {
		if step.isHandedOver {
			s.machine.HandOverOutbox()
		}
		s.startFromBackup()
		if got := s.machine.outbox.head.Mode; got != step.want {
			t.Errorf("restore %d: got mode %d, want %d", i, got, step.want)
		}
	}
}
