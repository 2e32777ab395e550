package frozen

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
)

// A story is a fixed script of log entries and queries for one feature level, divided into functions called chapters.
// It has no assertions, and many of its commands are meant to be rejected. TestLogInBulk compares everything that it
// produces with testdata/COMMIT/log.txt.gz, which a release wrote from the same script. Look there for a step's result.
// No step or value can change, even where it was chosen arbitrarily.
//
// This file and log_test.go also compile against every release.

func init() { stories[1] = story{chapters: level1Chapters, contents: level1Contents} }

func level1Chapters(r *recorder) []func() {
	return []func(){
		r.founding, r.bookings, r.reads, r.permissions, r.syntax, r.removals, r.keys, r.sessions,
		r.verdicts, r.replacements, r.incidents, r.revocations, r.restoring, r.limits,
	}
}

// level1Contents lists the texts that the log must contain to cover level 1. Each loop ends at the last value of that
// level.
func level1Contents(expect func(format string, arguments ...any)) {
	for kind := cluster.BatchEntry; kind <= cluster.RevocationEntry; kind++ {
		expect("entry of kind %d\n", kind)
	}
	expect("configuration")
	for kind := cluster.OperationQuery; kind <= cluster.ListQuery; kind++ {
		expect("query of kind %d\n", kind)
	}
	for kind := cluster.AccusationIncident; kind <= cluster.NoMajorityIncident; kind++ {
		expect("incident %s ", kind)
	}
	for op := dems.AddEvent; op <= dems.PreviewRemoval; op++ {
		expect("result %s ok\n", op)
	}
	for outcome := dems.Created; outcome <= dems.Swapped; outcome++ {
		expect(`"outcome":"%s"`, outcome)
	}
	expect("affected %s", dems.Rebooked)
	expect("affected %s", dems.Cancelled)

	for code := dems.MalformedRequest; code <= dems.ForbiddenOrigin; code++ {
		switch code {
		case dems.Unauthenticated, dems.NotFound, dems.MethodNotAllowed, dems.PayloadTooLarge, dems.RateLimited,
			dems.UnsupportedMediaType, dems.NoMajority, dems.Indeterminate, dems.Internal, dems.ForbiddenOrigin:
			// Only front ends answer these.
		case dems.Unavailable:
			expect("result bookEvent %s\n", code) // never in a city log
		default:
			expect(`"code":"%s"`, code)
		}
	}
	expectEntryRefusals(expect)
}

// expectEntryRefusals expects a fragment of each message with which level 1 rejects an entry other than a batch. One is
// left to the tests of fsm, because the table of revocations takes too long to fill.
func expectEntryRefusals(expect func(format string, arguments ...any)) {
	for _, refusal := range []string{
		"those of the cluster", "cannot register as", "choose another one",
		"gives a verdict and is no voter", "which is no voter", "that can lapse", "a verdict on itself",
		"which is convicted already", "within the last minute", "cannot be reported",
		"was never a member", "look again", "wait until it is back", "has to be replaced by hand", "replaced: it is",
	} {
		expect("%s", refusal)
	}
}

// command parses a line of the form USER OPERATION [TYPE/ID] [NAME=VALUE]... The names are the API's parameters, and
// also for (the customer, by default the user), old (the event to swap from) and key (the idempotency key). If a name
// occurs twice, the last value counts.
func (r *recorder) command(line string) dems.Command {
	words := strings.Fields(line)
	named := map[string]string{"for": words[0]}
	for _, word := range words[2:] {
		name, value, found := strings.Cut(word, "=")
		if !found {
			name, value = "event", word
		}
		named[name] = value
	}

	request := dems.Request{
		By: words[0], Op: words[1], CustomerID: named["for"], Key: named["key"], Capacity: named["capacity"],
		Bookings: named["bookings"], Limit: named["limit"], After: named["after"],
	}
	request.EventType, request.EventID, _ = strings.Cut(named["event"], "/")
	request.NewEventType, request.NewEventID = request.EventType, request.EventID
	request.OldEventType, request.OldEventID, _ = strings.Cut(named["old"], "/")
	if r.later != nil {
		r.later.setParameters(&request, named)
	}
	if request.Op == "cancelTicket" { // below level 11, it has no customer
		request.CustomerID = ""
		request.Given &^= 1 << dems.ParamCustomerID
	}

	parse := r.machine.Cities().Parse
	if r.parse != nil {
		parse = r.parse
	}
	command, err := parse(request)
	if err != nil {
		r.t.Fatalf("%s: %v", line, err)
	}
	if (command.Op == dems.RemoveEvent || command.Op == dems.PreviewRemoval) && request.Bookings == "" {
		command.Bookings = dems.Rebook // as a front end sends it below level 11
	}
	r.now = r.now.Add(7 * time.Millisecond) // gives each command its own time
	command.Time = r.now
	return command
}

func (r *recorder) batch(commands ...dems.Command) {
	r.number++
	batch := cluster.Batch{Session: r.session, Number: r.number, Commands: commands}
	r.apply(cluster.Entry{Kind: cluster.BatchEntry, Batch: batch})
}

// execute orders commands as one batch, and asks the reads among them as queries, too.
func (r *recorder) execute(commands ...dems.Command) {
	r.batch(commands...)
	for _, command := range commands {
		if !command.Op.Mutates() {
			r.query(cluster.Query{Kind: cluster.OperationQuery, Command: command})
		}
	}
}

// do executes each line on its own.
func (r *recorder) do(lines string) {
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		r.execute(r.command(line))
	}
}

func voter(id cluster.NodeID, incarnation uint64) cluster.Member {
	return cluster.Member{ID: id, Incarnation: incarnation, Suffrage: cluster.Voter}
}

func (r *recorder) registerNode(id string, incarnation uint64, cities string) {
	r.apply(cluster.Entry{Kind: cluster.RegisterNodeEntry, Registration: cluster.Registration{
		ID: id, Address: id + ":7000", Version: "0.1.0", Time: r.now, Incarnation: incarnation, Cities: cities,
	}})
}

func (r *recorder) registerFrontEnd(id string, session uint64) {
	r.session, r.number = session, 0
	r.apply(cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{
		ID: id, Address: "http://" + id, Version: "0.1.0", Time: r.now, Session: session,
	}})
}

// founding bootstraps a cluster of three nodes and a front end.
func (r *recorder) founding() {
	r.configure(voter("n2", 1)) // configure always adds n1 and n3
	for _, id := range []string{"n1", "n2", "n3"} {
		r.registerNode(id, 1, r.machine.Cities().String())
	}
	r.registerNode("n1", 1, "VAN=Vancouver") // rejected: not the cluster's cities
	r.registerFrontEnd("fe1", 1)
	r.registerFrontEnd("fe2", 1) // rejected: session 1 is taken
	r.query(cluster.Query{Kind: cluster.RegistryQuery})
}

// bookings books, swaps and cancels, and runs into each booking rule: duplicates, full or unknown events, and the
// monthly limit.
func (r *recorder) bookings() {
	r.do(`
		TORM0001 addEvent seminar/TORM100530 capacity=2
		TORM0001 addEvent seminar/TORA100530 capacity=1
		TORM0001 addEvent seminar/TORE110530 capacity=300
		TORM0001 addEvent seminar/TORM010630 capacity=1
		TORM0001 addEvent conference/TORM100530 capacity=1000000
		OTWM0001 addEvent tradeshow/OTWE310530 capacity=5
		MTLM0001 addEvent seminar/MTLM290228 capacity=5
		MTLC0001 bookEvent seminar/TORM100530
		MTLC0001 bookEvent seminar/TORM100530
		MTLC0001 bookEvent tradeshow/TORM100530
		OTWM0001 bookEvent seminar/TORM100530 for=TORC9999
		TORC0002 bookEvent seminar/TORM100530
		TORM0001 addEvent seminar/TORM100530 capacity=1
		TORM0001 addEvent seminar/TORM100530 capacity=3
		TORC0002 bookEvent seminar/TORM100530
		MTLC0001 bookEvent conference/TORM100530
		MTLC0001 bookEvent tradeshow/OTWE310530
		MTLC0001 bookEvent seminar/TORE110530
		MTLC0001 bookEvent seminar/MTLM290228
		MTLC0001 swapEvent seminar/TORE110530 old=seminar/TORA100530
		MTLC0001 swapEvent seminar/TORM100530 old=seminar/TORM100530
		MTLC0001 swapEvent seminar/TORM200530 old=seminar/TORM100530
		MTLC0001 swapEvent conference/TORM100530 old=seminar/TORM100530
		MTLC0001 swapEvent seminar/TORE110530 old=seminar/MTLM290228
		MTLC0001 swapEvent seminar/TORE110530 old=tradeshow/OTWE310530
		MTLC0001 cancelEvent /TORM100530
		MTLC0001 cancelEvent tradeshow/OTWE310530
		MTLC0001 cancelEvent /MTLM290228
		OTWC0003 bookEvent tradeshow/OTWE310530
		OTWC0003 swapEvent seminar/TORM100530 old=tradeshow/OTWE310530
		TORM0001 cancelEvent tradeshow/OTWE310530 for=OTWC0003`)
}

func (r *recorder) reads() {
	r.do(`
		OTWM0001 listEventAvailability seminar/
		MTLC0001 getBookingSchedule
		MTLC0009 getBookingSchedule
		OTWM0001 getEvent seminar/TORM100530
		OTWM0001 getEvent seminar/TORM200530
		MTLC0001 getBooking seminar/TORM100530
		MTLC0001 getBooking /TORE110530
		MTLC0001 getBooking /TORM100530
		MTLC0009 getBooking /TORM100530
		TORM0001 listBookings seminar/TORM100530 limit=2
		TORM0001 listBookings seminar/TORM100530 after=2 key=ignored
		TORM0001 listBookings seminar/TORM200530
		TORM0001 previewRemoval seminar/TORM100530
		TORM0001 previewRemoval seminar/TORM100530 bookings=cancel
		TORM0001 previewRemoval seminar/TORM100530 bookings=refuse
		TORM0001 previewRemoval seminar/TORM200530`)

	r.query(cluster.Query{Kind: cluster.ListQuery, Command: r.command("TORM0001 listEventAvailability seminar/")})
	r.query(cluster.Query{Kind: cluster.OperationQuery, Command: r.command("TORC0001 bookEvent seminar/TORE110530")})
	r.query(cluster.Query{Kind: cluster.BrowseQuery, Browse: dems.Browse{Limit: 3}})
	r.query(cluster.Query{Kind: cluster.BrowseQuery, Browse: dems.Browse{Limit: 9, Available: true}})
}

// everyParameter has a value for the parameters of all operations. Each operation ignores those that it doesn't have.
const everyParameter = "tradeshow/TORM010131 old=seminar/OTWA020131 for=TORC0007 capacity=9 bookings=cancel"

// permissions lets every kind of user ask for every operation.
func (r *recorder) permissions() { r.permissionsUpTo(dems.PreviewRemoval) }

func (r *recorder) permissionsUpTo(last dems.Op) {
	for op := dems.AddEvent; op <= last; op++ {
		var commands []dems.Command
		for _, user := range []string{"TORM0001", "MTLM0001", "TORC0007", "MTLC0008"} {
			commands = append(commands, r.command(fmt.Sprint(user, " ", op, " ", everyParameter)))
		}
		r.execute(commands...)
	}
}

// syntax orders commands that no correct front end sends. Each has one flaw more than the one
// before, so the results show the order of the checks.
func (r *recorder) syntax() { r.syntaxUpTo(dems.PreviewRemoval) }

func (r *recorder) syntaxUpTo(last dems.Op) {
	for op := dems.AddEvent; op <= last; op++ {
		r.flawed(r.command(fmt.Sprint("TORM0001 ", op, " ", everyParameter)))
	}
}

// flawed applies a batch of ever more invalid copies of command.
func (r *recorder) flawed(command dems.Command) {
	flaws := []func(*dems.Command){
		func(c *dems.Command) { c.Key = "a b" }, // a key can't have a space
		func(c *dems.Command) { c.Limit, c.Capacity, c.OldEvent.Type = 0, 0, 0 },
		func(c *dems.Command) { c.Event.Type = 0 },
		func(c *dems.Command) { c.Event.Type, c.OldEvent.ID.City = 9, dems.City{'V', 'A', 'N'} }, // neither exists
		func(c *dems.Command) { c.Event.ID.Date.Day = 32 },
		func(c *dems.Command) { c.Customer = c.By }, // a manager is no customer
		func(c *dems.Command) { c.By.City = dems.City{'V', 'A', 'N'} },
	}
	var commands []dems.Command
	for _, flaw := range flaws {
		flaw(&command)
		if command.Op.String() == "cancelTicket" { // below level 11, its entries have no customer
			command.Customer = dems.UserID{}
		}
		commands = append(commands, command)
	}
	r.batch(commands...)
}

func (r *recorder) removals() {
	r.do(`
		TORM0001 removeEvent seminar/TORM200530
		TORM0001 removeEvent seminar/TORM100530 bookings=refuse
		TORM0001 removeEvent seminar/TORM100530
		TORM0001 removeEvent seminar/TORE110530 bookings=rebook
		TORM0001 removeEvent conference/TORM100530 bookings=cancel
		MTLM0001 removeEvent seminar/MTLM290228 bookings=refuse`)
}

// keys retries commands with their idempotency keys, reuses a key for another command and another user, and lets keys
// expire.
func (r *recorder) keys() {
	const keyed = `
		OTWM0001 addEvent tradeshow/OTWM010730 capacity=4 key=add
		MTLC0004 bookEvent tradeshow/OTWE310530 key="<\&>"
		MTLC0004 swapEvent tradeshow/OTWM010730 old=tradeshow/OTWE310530 key=swap
		MTLC0004 cancelEvent /OTWE310530 key=refused
		OTWM0001 removeEvent tradeshow/OTWM010730 bookings=cancel key=remove`
	r.do(keyed)
	r.snapshot()
	r.do(keyed)
	r.do(`
		OTWM0001 addEvent tradeshow/OTWM010730 capacity=5 key=add
		OTWM0002 addEvent tradeshow/OTWM010730 capacity=5 key=add`)

	// Keys last 24 hours, so they survive the first wait, but not the second.
	for _, wait := range []time.Duration{24*time.Hour - time.Second, 2 * time.Second, 0} {
		r.now = r.now.Add(wait)
		r.do("OTWM0001 addEvent tradeshow/OTWM010730 capacity=4 key=add")
	}
}

func (r *recorder) sessions() {
	command := r.command("OTWC0005 bookEvent tradeshow/OTWE310530")
	r.batch(command)
	r.number-- // proposed again
	r.batch(command)
	r.number = 0 // too old
	r.batch(command)
	r.session = 99 // unknown
	r.batch(command)

	for session := range uint64(9) { // one more than a front end may have
		r.registerFrontEnd("fe1", 2+session)
	}
}

func (r *recorder) verdict(by, on cluster.NodeID, right bool) {
	r.apply(cluster.Entry{Kind: cluster.VerdictEntry, Verdict: cluster.Verdict{
		Node: on, Incarnation: 1, By: by, ByIncarnation: 1, Right: right,
		Index: r.machine.Index(), Expected: "booked", Answered: "event_full", Time: r.now,
	}})
}

// verdicts covers invalid, repeated and expired verdicts, a conviction of n2, and verdicts that it is right after all.
// n4 is no member.
func (r *recorder) verdicts() {
	const wrong, right = false, true
	r.verdict("n4", "n2", wrong)
	r.verdict("n1", "n4", wrong)
	r.verdict("n1", "n1", wrong)
	r.verdict("n1", "n2", right)
	r.verdict("n1", "n2", wrong)
	r.verdict("n1", "n2", wrong)
	r.snapshot()

	r.now = r.now.Add(61 * time.Second) // a verdict counts for a minute
	r.verdict("n3", "n2", wrong)
	r.verdict("n1", "n2", wrong)
	r.verdict("n1", "n2", wrong)
	r.verdict("n1", "n2", right)
	r.verdict("n3", "n2", right)
}

// replacements replaces n2 three times within an hour, so that the fourth time quarantines it. An operator then brings
// it back.
func (r *recorder) replacements() {
	const byHand, automatic = false, true
	replace := func(node cluster.NodeID, incarnation uint64, automatic bool) {
		r.apply(cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
			Node: node, Incarnation: incarnation, By: "fe1", Cause: "It is slow.", Automatic: automatic, Time: r.now,
		}})
	}
	replace("n4", 1, byHand) // no member
	replace("n2", 2, byHand) // not its incarnation

	for incarnation := uint64(1); incarnation <= 3; incarnation++ {
		replace("n2", incarnation, automatic)
		r.configure() // without n2
		r.configure(cluster.Member{ID: "n2", Incarnation: incarnation + 1, Suffrage: cluster.Nonvoter})
		r.configure(voter("n2", incarnation+1))
		r.now = r.now.Add(19 * time.Minute) // three of these are less than an hour
	}
	replace("n2", 4, automatic)
	r.configure() // quarantined
	r.snapshot()

	replace("n2", 5, automatic)
	replace("n2", 5, byHand)
	replace("n2", 5, byHand)
	replace("n3", 1, byHand)
	r.configure(voter("n2", 5))
	r.registerNode("n2", 4, r.machine.Cities().String())
	r.registerNode("n2", 5, r.machine.Cities().String())
}

func (r *recorder) report(kind cluster.IncidentKind, node cluster.NodeID) {
	r.apply(cluster.Entry{Kind: cluster.IncidentEntry, Incident: cluster.Incident{
		Kind: kind, Time: r.now, Node: node, Incarnation: 1, By: "n1", Index: 3,
		Expected: "booked", Answered: "event_full", Detail: "So n1 says.",
	}})
}

func (r *recorder) incidents() {
	for kind := cluster.AccusationIncident; kind <= cluster.NoMajorityIncident; kind++ {
		r.report(kind, "n3")
	}
	r.report(cluster.LeaderChangeIncident, "n3") // merged with the one before
	r.report(cluster.SuspicionIncident, "stranger")
	r.query(cluster.Query{Kind: cluster.IncidentsQuery})
}

func (r *recorder) revocations() {
	revoke := func(subject string, days int) {
		revocation := cluster.Revocation{Subject: subject, Before: r.now.AddDate(0, 0, days), By: "operator/alice"}
		r.apply(cluster.Entry{Kind: cluster.RevocationEntry, Revocation: revocation})
	}
	revoke("MTLC0001", 0)
	revoke("MTLC0001", -1) // the later moment stays
	revoke("frontend/fe2", 0)
	// A revocation is kept for 91 days: the longest lifetime of a token, and a day for wrong clocks.
	revoke("operator/Bob", 91)
	revoke("operator/bob", 92) // the first one is forgotten
	r.query(cluster.Query{Kind: cluster.RevocationsQuery})
}

func (r *recorder) restoring() {
	r.apply(cluster.Entry{Kind: cluster.RestoreEntry, Backup: r.machine.BackupID()})
	r.founding()
	r.do("OTWM0001 addEvent tradeshow/OTWM010730 capacity=4 key=add")
}

// limits overfills registry, sessions and incidents, and then the results of one batch.
func (r *recorder) limits() {
	r.brief = true
	for i := range uint64(300) { // more than the 256 registrations and sessions that are kept
		r.now = r.now.Add(2 * time.Minute) // equal incidents within a minute would be merged
		r.registerFrontEnd(fmt.Sprint("fe", i), 100+i)
		r.report(cluster.LeaderChangeIncident, "n1")
	}
	for day := range 3000 {
		date := time.Date(2040, 1, 1+day, 0, 0, 0, 0, time.UTC).Format("020106") // DDMMYY
		r.do("MTLM0001 addEvent conference/MTLM" + date + " capacity=1000000")
	}
	r.brief = false

	// A full batch of 512 commands. The lists of 3000 events use up the space for results, so the booking gets
	// unavailable.
	lists := slices.Repeat([]dems.Command{r.command("MTLM0001 listEventAvailability conference/")}, 511)
	r.batch(append(lists, r.command("MTLC0001 bookEvent conference/MTLM010140"))...)
}
