package frozen

import (
	"fmt"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// This is the script for feature level 10. It has no assertions, and many of its commands are meant to be rejected: its
// output must equal the log.txt.gz that a release wrote in testdata. story_test.go explains that, and the commands' syntax.
//
// This file also compiles against every release that knows level 10.

func init() { stories[10] = story{chapters: level10Chapters, contents: level10Contents} }

// level10 records the story of level 10.
type level10 struct{ *level9 }

// level10Chapters raises a cluster that has events of level 9, and tells the earlier stories on events, seats, orders,
// tickets and failures again. Then come the chapters that only level 10 has.
func level10Chapters(r *recorder) []func() {
	s := &level10{&level9{&level8{&level7{&level6{&level5{newLevel4(r)}}}}}}
	r.later = s
	r.afterRead = s.printRead

	return []func(){
		r.founding, s.level3.beforeRaise, s.level3.raising, s.level4.beforeRaise, s.level4.raising, s.level5.raising,
		s.level6.beforeRaise, s.level6.raising, s.level7.beforeRaise, s.level7.raising,
		s.level8.beforeRaise, s.level8.raising, s.level9.beforeRaise, s.level9.raising, s.raising,
		r.bookings, r.reads, s.permissions, s.syntax, r.removals, r.keys, r.sessions,
		s.details, s.holds, s.waits, s.windows, s.monthlyLimit, s.boxOfficeRemovals, s.everyKey, s.clocks,
		s.types, s.ownEvents, s.parties, s.partiesWaiting, s.putOrders, s.heldOrders, s.door, s.paidEvents,
		s.orderRemovals, s.newOperations, s.settings,
		s.revisions, s.offers, s.replacements, s.checkOuts, s.plans, s.places, s.reseating, s.seatedRemovals,
		s.hallLimits, s.seatSelection, s.reseatedTickets, s.carts, s.companions, s.failures, s.heldBack,
		s.drawings, s.capacities, s.splitParties, s.secondTry, s.buyersHeldBack, s.eventsHeldBack,
		s.ticketTypes, s.typedTickets, s.shrinkingItems, s.lastDay, s.salesWhenOver, s.archiving,
		s.largeGroups, s.looseSearches, s.showDay, s.showEnds, s.clockChanges, s.ticketSearches,
		s.lateScans, s.doorLists, s.eventEnds,
		s.contacts, s.accounts, s.contactSearches, s.queuedMail, s.failedMail, s.pruning, s.unreadHistory,
		s.restoredOutbox, s.internalOperations, s.fullOutbox,
	}
}

// level10Contents lists the texts that the log must contain: those of level 7, and what level 10 adds.
func level10Contents(expect func(format string, arguments ...any)) {
	level7Contents(expect)
	for kind := cluster.ContactQuery; kind <= cluster.OutboxListQuery; kind++ {
		expect("query of kind %d\n", kind)
	}
	for mode := cluster.OutboxUnused; mode <= cluster.OutboxHandedOver; mode++ {
		expect("outbox in mode %d ", mode)
	}
	for lane := range cluster.SharedLane + 1 {
		expect(" in lane %d ", lane)
	}

	const common = "ok upgrade_required malformed_request forbidden_role invalid_user_id invalid_idempotency_key command_failed "
	for op, codes := range map[dems.Op]string{
		dems.PutContact:        "precondition_failed forbidden_customer",
		dems.EraseContact:      "precondition_failed forbidden_customer contact_not_found",
		dems.AddAccount:        "precondition_failed",
		dems.MarkUndeliverable: "precondition_failed contact_not_found",
		dems.WriteOutbox:       "precondition_failed outbox_full",
		dems.QueueMail:         "forbidden_city event_not_found mail_off outbox_full contact_not_found not_booked",
	} {
		for code := range strings.FieldsSeq(common + codes) {
			expect("result %s %s\n", op, code)
		}
	}
	for _, text := range []string{
		"The level is raised to 10", "result getEvent malformed_request", `contact TORC:pia "Pia Côté-Roy"`,
		"signIn true", "undeliverable true", "found 100 contacts, more: true", "of TORC:pia for " + fair,
	} {
		expect("%s", text)
	}
}

// printRead prints the result of a query as the earlier stories print that of a read in a batch, which level 10 rejects.
func (s *level10) printRead(read dems.Command, result []byte) {
	s.printResults([]dems.Command{read}, result)
	s.printAdded(fsm.Applied{Results: result})
}

const (
	fair       = "conference/TOR:fair" // the event whose guests get mail
	byManager  = "TORM:mailer"
	byFrontEnd = "" // a front end that acts for itself has no user
)

// userOf returns the zero ID for "".
func userOf(text string) dems.UserID {
	user, _ := dems.ParseUserID(text)
	return user
}

func (s *level10) eventKey(event string) dems.EventKey {
	return s.command("TORM0001 getEvent " + event).Event
}

func (s *level10) internalCommand(op dems.Op, by, customer string, payload []byte) dems.Command {
	s.now = s.now.Add(7 * time.Millisecond)
	return dems.Command{Op: op, Time: s.now, By: userOf(by), Customer: userOf(customer), Payload: &payload}
}

func (s *level10) contactCommand(op dems.Op, by, customer string, change cluster.ContactChange) dems.Command {
	if change.Email != "" {
		change.Address = strings.ToLower(change.Email)
	}
	return s.internalCommand(op, by, customer, cluster.Append(nil, &change, cluster.ContactChangeFields))
}

// changeContact executes an operation on a contact, and then reads that contact.
func (s *level10) changeContact(op dems.Op, by, customer string, change cluster.ContactChange) {
	s.batch(s.contactCommand(op, by, customer, change))
	s.findContacts(cluster.ContactSearch{Customers: []dems.UserID{userOf(customer)}})
}

func (s *level10) putContact(customer string, change cluster.ContactChange) {
	s.changeContact(dems.PutContact, byManager, customer, change)
}

func (s *level10) findContacts(search cluster.ContactSearch) []cluster.Contact {
	query := cluster.Query{Kind: cluster.ContactQuery, Contacts: &search}
	if search.Scans() {
		query.Kind = cluster.ContactListQuery
	}
	s.query(query)

	found, err := cluster.DecodeFoundContacts(s.machine.Query(&query).Result)
	check(s.t, err)
	s.print("  found %d contacts, more: %t", len(found.Contacts), found.More)
	for _, c := range found.Contacts {
		s.print("  contact %s %q <%s>, signIn %t, undeliverable %t, address index %d",
			c.Customer, c.Name, c.Email, c.SignIn, c.Undeliverable, c.AddressIndex)
	}
	return found.Contacts
}

func (s *level10) viewOutbox(kind cluster.QueryKind, search cluster.OutboxSearch) cluster.OutboxView {
	query := cluster.Query{Kind: kind, Outbox: &search}
	s.query(query)

	view, err := cluster.DecodeOutboxView(s.machine.Query(&query).Result)
	check(s.t, err)
	s.print("  outbox in mode %d with %v records", view.Head.Mode, view.Counts)
	for _, record := range view.Records {
		s.print("  record %d in lane %d for %q", record.Number, record.Lane, record.Customer)
	}
	return view
}

// outbox reads the head of the outbox, and the first messages of each lane.
func (s *level10) outbox() cluster.OutboxView {
	return s.viewOutbox(cluster.OutboxQuery, cluster.OutboxSearch{PerLane: 10})
}

func (s *level10) outboxCommand(by string, write cluster.OutboxWrite) dems.Command {
	return s.internalCommand(dems.WriteOutbox, by, "", cluster.Append(nil, &write, cluster.OutboxWriteFields))
}

// writeOutbox applies write as a sender does that has read the whole change feed.
func (s *level10) writeOutbox(write cluster.OutboxWrite) {
	write.Head = cluster.OutboxHead{
		Revision: s.outbox().Head.Revision, Mode: cluster.OutboxRunning, Position: s.machine.Picture().LastChange(),
		Sender: "fe1", Data: "progress",
	}
	s.batch(s.outboxCommand(byFrontEnd, write))
}

func (s *level10) addMail(lane cluster.OutboxLane, customer string) {
	record := cluster.OutboxRecord{OutboxKey: cluster.OutboxKey{Lane: lane}, Customer: userOf(customer), Topic: 1, Data: "notice"}
	s.writeOutbox(cluster.OutboxWrite{Added: []cluster.OutboxRecord{record}})
}

// moveMail applies move to all messages for customer.
func (s *level10) moveMail(customer string, move cluster.OutboxMove) {
	var write cluster.OutboxWrite
	for _, record := range s.outbox().Records {
		if record.Customer == userOf(customer) {
			move.From = record.OutboxKey
			write.Moves = append(write.Moves, move, move) // the second one finds nothing to move
		}
	}
	s.writeOutbox(write)
}

// mailCommand queues a message for customer, or for all guests of event if customer is "".
func (s *level10) mailCommand(by, event, customer string) dems.Command {
	request := cluster.MailRequest{Event: s.eventKey(event), Topic: 2, Data: "letter", Shared: "Bring a coat."}
	return s.internalCommand(dems.QueueMail, by, customer, cluster.Append(nil, &request, cluster.MailRequestFields))
}

// internalCommands returns a well-formed command for each operation that level 10 adds.
func (s *level10) internalCommands(by string) []dems.Command {
	commands := []dems.Command{s.outboxCommand(by, cluster.OutboxWrite{}), s.mailCommand(by, "seminar/TOR:nowhere", "")}
	for op := dems.PutContact; op <= dems.MarkUndeliverable; op++ {
		commands = append(commands, s.contactCommand(op, by, "TORC:any", cluster.ContactChange{Name: "Any"}))
	}
	return commands
}

// raising tries the new operations at level 9, which rejects them, and then raises the level.
func (s *level10) raising() {
	s.batch(s.internalCommands(byManager)...)
	s.raiseTo(cluster.Level10, clusterID(1), codeSecret(10))
	s.outbox()
}

// contacts stores, changes and erases contacts. It leaves Pia and Quin with an address, and Rex without one.
func (s *level10) contacts() {
	s.putContact("TORC:pia", cluster.ContactChange{Name: "Pia", If: dems.Precondition{Exists: true}})
	s.putContact("TORC:pia", cluster.ContactChange{Name: "Pia", If: dems.Precondition{Absent: true}})
	unchanged := dems.Precondition{Revision: s.findContacts(cluster.ContactSearch{Text: "pia"})[0].Revision}
	for range 2 {
		s.putContact("TORC:pia", cluster.ContactChange{Name: "Pia Côté", Email: "Pia@example.org", If: unchanged})
	}
	s.changeContact(dems.PutContact, "TORC:pia", "TORC:pia", cluster.ContactChange{Name: "Pia Côté-Roy"})
	s.changeContact(dems.PutContact, "TORC:pia", "TORC:pia", cluster.ContactChange{Email: "unproven@example.org"})
	for _, invalid := range []cluster.ContactChange{{}, {Name: "Two\nlines"}, {Name: "No address", SignIn: true}} {
		s.putContact("TORC:pia", invalid)
	}
	s.putContact(byManager, cluster.ContactChange{Name: "No customer"})
	s.putContact("TORC:quin", cluster.ContactChange{Name: "Quin Li", Email: "quin@example.org"})
	s.putContact("TORC:rex", cluster.ContactChange{Name: "Rex Collins 東京"})

	// A retry doesn't bring an erased contact back.
	keyed := s.contactCommand(dems.PutContact, byManager, "TORC:sam", cluster.ContactChange{Email: "sam@example.org"})
	keyed.Key = "sam"
	s.batch(keyed)
	s.changeContact(dems.EraseContact, "TORC:sam", "TORC:sam", cluster.ContactChange{})
	s.snapshot()
	s.batch(keyed)
	s.changeContact(dems.EraseContact, byManager, "TORC:sam", cluster.ContactChange{})
}

// accounts covers what changes the address index, to which an account's token is bound, and what doesn't.
func (s *level10) accounts() {
	zoe := cluster.ContactChange{Name: "Zoë", Email: "zoe@example.org", SignIn: true}
	for _, customer := range []string{"TORC:pia", "TORC:account", "TORC:twin"} { // only the second succeeds
		s.changeContact(dems.AddAccount, byFrontEnd, customer, zoe)
	}
	for _, change := range []cluster.ContactChange{
		{Name: "Zoë Roy", Email: "ZOE@example.org", KeepsSignIn: true},
		{Name: "Zoë Roy", Email: "roy@example.org", KeepsSignIn: true},
		{Name: "Zoë Roy", Email: "roy@example.org"},
		zoe,
		{Name: "Zoë Roy", KeepsSignIn: true},
	} {
		s.putContact("TORC:account", change)
	}
	s.batch(
		s.contactCommand(dems.EraseContact, byManager, "TORC:account", cluster.ContactChange{}),
		s.contactCommand(dems.AddAccount, byFrontEnd, "TORC:account", zoe),
		s.contactCommand(dems.PutContact, byManager, "TORC:twin", zoe))
	s.findContacts(cluster.ContactSearch{Address: zoe.Email})
}

// contactSearches sells tickets for the fair, and finds its guests and their tickets by name.
func (s *level10) contactSearches() {
	s.do(byManager + " addEvent " + fair + " date=2041-06-01 capacity=999 title=Fair")
	for _, guest := range []string{"pia", "quin", "rex", "sam", "account"} {
		s.do("TORC:" + guest + " bookEvent " + fair)
	}
	for _, text := range []string{"COTE pia", "li", "東京", "example.org", "sam@"} {
		s.findContacts(cluster.ContactSearch{Text: text})
		s.searchTickets(byManager, cluster.TicketSearch{Text: text})
	}
}

// queuedMail turns the outbox on, and adds messages as the sender and as a manager.
func (s *level10) queuedMail() {
	s.batch(s.mailCommand(byManager, fair, "")) // mail is still off
	s.addMail(cluster.UrgentLane, "TORC:twin")
	for _, customer := range []string{"TORC:pia", "TORC:pia", "TORC:sam"} { // Pia gets one record, and the erased Sam none
		s.addMail(cluster.WaitingLane, customer)
	}
	for _, customer := range []string{"TORC:quin", "TORC:rex", "TORC:twin"} { // Rex has no address, and the twin no ticket
		s.batch(s.mailCommand(byManager, fair, customer))
	}
	toAll := s.mailCommand(byManager, fair, "")
	toAll.Key = "coat"
	s.batch(toAll, toAll)

	for _, search := range []cluster.OutboxSearch{
		{Limit: 2},
		{Limit: 9, Containing: "letter"},
		{Limit: 9, After: cluster.OutboxKey{Lane: cluster.SharedLane}},
		{GuestsOf: s.eventKey(fair)},
	} {
		s.viewOutbox(cluster.OutboxListQuery, search)
	}
}

// failedMail postpones messages. Correcting an address brings its messages back, and erasing it deletes them.
func (s *level10) failedMail() {
	due := uint64(s.now.Add(time.Hour).UnixMilli())
	s.moveMail("TORC:pia", cluster.OutboxMove{Lane: cluster.RefusedLane, Due: due, Topic: 3, Note: "550 5.4.5"})
	for _, address := range []string{"other@example.org", "quin@example.org"} { // only Quin's own address has an effect
		s.changeContact(dems.MarkUndeliverable, byFrontEnd, "TORC:quin", cluster.ContactChange{Address: address})
		s.moveMail("TORC:quin", cluster.OutboxMove{Lane: cluster.UndeliverableLane, Due: due})
	}
	s.snapshot()
	s.outbox()

	s.putContact("TORC:quin", cluster.ContactChange{Name: "Quin Li", Email: "li@example.org"})
	s.changeContact(dems.EraseContact, byManager, "TORC:account", cluster.ContactChange{})
	s.changeContact(dems.MarkUndeliverable, byFrontEnd, "TORC:account", cluster.ContactChange{Address: "zoe@example.org"})
	s.moveMail("TORC:quin", cluster.OutboxMove{Deletes: true})
}

// pruning tries to erase Rex before he was stored, and before and after the fair. Unsent mail protects Pia throughout.
func (s *level10) pruning() {
	for year := range uint8(3) {
		before := dems.Date{Year: 40 + year, Month: 1, Day: 1}
		s.findContacts(cluster.ContactSearch{Before: before})
		s.findContacts(cluster.ContactSearch{Before: before, After: userOf("TORC:quin")})
		s.changeContact(dems.EraseContact, byManager, "TORC:rex", cluster.ContactChange{Before: before})
		s.changeContact(dems.EraseContact, byManager, "TORC:pia", cluster.ContactChange{Before: before})
	}
}

// unreadHistory can neither trim a cancellation nor prune its customer until the outbox has read it.
func (s *level10) unreadHistory() {
	s.do("TORC:quin cancelEvent " + fair)
	for range 2 {
		s.findContacts(cluster.ContactSearch{Before: dems.Date{Year: 42, Month: 1, Day: 1}})
		s.change(cluster.Change{Kind: cluster.TrimHistory, Before: s.now.Add(time.Second)})
		s.print("  the history begins after %s", s.machine.History().Floor)
		s.writeOutbox(cluster.OutboxWrite{})
	}
}

// restoredOutbox restores the cluster twice. The outbox keeps running after the handover, and is paused the second time.
func (s *level10) restoredOutbox() {
	s.machine.HandOverOutbox()
	s.outbox()
	for _, number := range []byte{3, 4} {
		s.snapshot()
		s.apply(cluster.Entry{Kind: cluster.RestoreEntry, Backup: s.machine.BackupID()})
		s.founding()
		s.raiseTo(cluster.Level10, clusterID(number), codeSecret(number))
		s.outbox()
	}
}

// internalOperations sends each new operation as every kind of user, with flaws, and as if it had triggered a bug.
func (s *level10) internalOperations() {
	for _, by := range []string{byFrontEnd, byManager, "MTLM0001", "TORC:any", "TORC:pia", "TORS:web", "TORD:gate", "XXXM0001"} {
		s.batch(s.internalCommands(by)...)
	}
	for _, command := range s.internalCommands(byFrontEnd) {
		malformed, keyed := command, command
		malformed.Payload = &[]byte{0xff}
		keyed.Key = "ownerless"
		s.batch(malformed, keyed)
	}
	for _, command := range s.internalCommands("TORM:unlucky") {
		s.number++
		batch := cluster.Batch{Session: s.session, Number: s.number, Commands: []dems.Command{command}}
		s.applyWith(cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}, func(index uint64, data []byte) (fsm.Applied, error) {
			return s.machine.ApplyRefusing(cluster.Refusal{Index: index, Term: 2}, data)
		})
	}
}

// fullOutbox writes to a crowd until the outbox is full, so that only urgent messages fit. An operator then drops them all.
func (s *level10) fullOutbox() {
	const guests, capacity = 250, 50_000
	var crowd, letters []dems.Command
	for i := range guests - 1 { // Pia has a ticket already
		customer := fmt.Sprint("TORC:crowd-", i)
		crowd = append(crowd, s.command(customer+" bookEvent "+fair),
			s.contactCommand(dems.PutContact, byManager, customer, cluster.ContactChange{Email: "crowd@example.org"}))
	}
	s.brief = true
	s.batch(crowd...)
	s.brief = false
	s.findContacts(cluster.ContactSearch{Text: "crowd"})

	for range capacity/guests + 1 {
		letters = append(letters, s.mailCommand(byManager, fair, ""))
	}
	s.batch(letters...)
	s.addMail(cluster.WaitingLane, "TORC:quin")
	s.addMail(cluster.UrgentLane, "TORC:quin")

	stop := cluster.OutboxWrite{Head: cluster.OutboxHead{Mode: cluster.OutboxStopped}, IsForced: true, DropsAll: true}
	s.batch(s.outboxCommand(byFrontEnd, stop))
	s.outbox()
}
