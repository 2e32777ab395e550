package frozen

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// This is the script for feature level 2. It has no assertions, and many of its commands are meant to be rejected: its
// output must equal the log.txt.gz that a release wrote in testdata. story_test.go explains that, and the commands' syntax.
//
// This file also compiles against every release that knows level 2.

func init() { stories[2] = story{chapters: level2Chapters, contents: level2Contents} }

// level2 records the story of level 2.
type level2 struct {
	*recorder
	topology uint64 // the index of the topology that was printed last
}

// level2Chapters raises a cluster that has data, and tells the story of level 1 again: its digests
// differ at level 2. Then come the chapters that only level 2 has.
func level2Chapters(r *recorder) []func() {
	s := &level2{recorder: r}
	r.later = s

	return []func(){
		r.founding, s.beforeRaise, s.raising,
		r.bookings, r.reads, s.permissions, s.syntax, r.removals, r.keys, r.sessions,
		r.verdicts, r.replacements, r.incidents, r.revocations,
		s.details, s.holds, s.waits, s.windows, s.monthlyLimit, s.boxOfficeRemovals, s.everyKey, s.clocks,
		s.nodes, s.restoring, s.trimming, s.cities, s.longList, r.limits,
	}
}

// level2Contents lists the texts that the log must contain to cover level 2. Each loop ends at the last value of that
// level.
func level2Contents(expect func(format string, arguments ...any)) {
	for kind := cluster.BatchEntry; kind <= cluster.TimeEntry; kind++ {
		expect("entry of kind %d\n", kind)
	}
	expect("configuration")
	for kind := cluster.Raise; kind <= cluster.TrimHistory; kind++ {
		expect("change of kind %d\n", kind)
	}
	for kind := cluster.OperationQuery; kind <= cluster.ListQuery; kind++ {
		expect("query of kind %d\n", kind)
	}
	for kind := cluster.AccusationIncident; kind <= cluster.ChangeIncident; kind++ {
		expect("incident %s ", kind)
	}
	for _, phase := range []cluster.Phase{cluster.Joining, cluster.Joined, cluster.Leaving, cluster.Removed} {
		expect("n4=%s", phase)
	}

	// The table of operations is that of today, so an operation or a refusal that is added without a
	// new level fails here. One that a later level adds belongs into laterRefusals.
	for _, op := range dems.Ops() {
		if op.Describe().Level > 2 {
			continue
		}

		expect("result %s ok\n", op)
		for _, code := range op.Refusals() {
			if isOfLevel2(op, code) {
				expect("result %s %s\n", op, code)
			}
		}
	}
	expect("result bookEvent %s\n", dems.Unavailable)

	for outcome := dems.Created; outcome <= dems.Left; outcome++ {
		if outcome != dems.Rebooked { // it occurs only for affected bookings, below
			expect(" outcome %s\n", outcome)
		}
	}
	expect("affected %s", dems.Rebooked)
	expect("affected %s", dems.Cancelled)
	expect("fact %s\n", dems.ExpireHold)
	expect("fact %s\n", dems.CloseSales)

	for _, text := range []string{
		"effect booked waitlist", "effect held waitlist", "effect released expired", "effect left monthly_limit",
		"effect left sales_closed", "effect released event_removed", "effect left event_removed",
		`"kind":"event"`, `"kind":"booking"`, `"kind":"hold"`, `"kind":"wait"`, "sealed segment",

		// The effects of changes.
		"The level is raised", "It is added at", "It moves to", "It stays, at", "It has joined", "It is to be removed",
		"It is removed", "Its addition is withdrawn", "is added as", "is renamed to", "is trimmed",

		// The refusals of other entries than batches.
		"has not begun level 2", "a raise names level 2", "knows no address", "removed for good", "has at most 15 nodes",
		"is the last node", "the city is malformed", "is no node of the cluster",
	} {
		expect("%s", text)
	}
	expectEntryRefusals(expect)
}

// laterRefusals has the refusals that level 3 adds to older operations. They are names, so that this file
// compiles against the releases.
var laterRefusals = map[string]string{
	"removeEvent":           "same_event",
	"previewRemoval":        "same_event upgrade_required",
	"listEventAvailability": "upgrade_required",
	"getEvent":              "upgrade_required",
	"listBookings":          "upgrade_required",
	"getBooking":            "upgrade_required forbidden_role",
	"getBookingSchedule":    "upgrade_required forbidden_role",
	"bookEvent":             "upgrade_required forbidden_role unknown_category too_many_seats already_held malformed_request",
	"cancelEvent":           "upgrade_required forbidden_role already_checked_in",
	"swapEvent": "upgrade_required forbidden_role unknown_category too_many_seats already_held malformed_request " +
		"already_checked_in in_order",
	"holdSeat":      "forbidden_role unknown_category too_many_seats",
	"releaseHold":   "forbidden_role",
	"joinWaitlist":  "forbidden_role unknown_category too_many_seats malformed_request",
	"leaveWaitlist": "forbidden_role",
}

// isOfLevel2 reports whether the state machine of level 2 can answer an operation with one of its refusals.
func isOfLevel2(op dems.Op, code dems.Code) bool {
	if isOfLevel4(op, code) || isAboveLevel4(op, code) {
		return false
	}

	// No entry can hold a malformed policy, so only front ends refuse it.
	isOfFrontEnds := code == dems.MalformedRequest && op.Parameters().Has(dems.ParamBookings)
	return !isOfFrontEnds && !slices.Contains(strings.Fields(laterRefusals[op.String()]), code.String())
}

// isAboveLevel4 reports whether a level from 5 on has added a refusal to an older operation. The first two names
// are of level 7, the third is of level 9, and the rest are of level 11.
func isAboveLevel4(op dems.Op, code dems.Code) bool {
	later := []string{"not_over", "unknown_ticket_type", "other_check_in", "ambiguous_tickets", "closes_cannot_move"}
	return isOfLevel5(op, code) || slices.Contains(later, code.String())
}

// isOfLevel5 reports whether level 5 has added a refusal to an older operation.
func isOfLevel5(op dems.Op, code dems.Code) bool {
	isOfCart := op.String() == "putOrder" && code.String() == "order_not_found"
	return isOfCart || code.String() == "command_failed"
}

// isOfLevel4 reports whether level 4 has added a refusal to an older operation.
func isOfLevel4(op dems.Op, code dems.Code) bool {
	switch code.String() {
	case "unknown_category":
		return op == dems.AddEvent
	case "precondition_failed":
		return strings.HasSuffix(op.String(), "Order")
	case "unknown_plan", "place_in_use", "unknown_place", "place_taken", "not_together":
		return true
	}
	return false
}

// uncertainty is the distance between the lower and the upper bound of an entry's timestamp.
const uncertainty = 3 * time.Millisecond

// stamp adds a timestamp to the entries that a leader would add one to.
func (s *level2) stamp(entry *cluster.Entry) {
	needsTime := entry.Kind == cluster.BatchEntry && s.machine.NeedsTime()
	isHold := func(c dems.Command) bool { return c.Op == dems.HoldSeat }

	if needsTime || entry.Kind == cluster.TimeEntry || slices.ContainsFunc(entry.Batch.Commands, isHold) {
		entry.Time = cluster.Time{AtLeast: s.now, AtMost: s.now.Add(uncertainty)}
	}
}

// setParameters reads an underscore as a space, and a time as a duration from now.
func (s *level2) setParameters(request *dems.Request, named map[string]string) {
	for p := range (dems.DetailParameters | dems.PreconditionParameters).With(dems.ParamSeconds).All() {
		text, given := named[p.String()]
		if !given {
			continue
		}

		if fromNow, err := time.ParseDuration(text); err == nil && (p == dems.ParamOpens || p == dems.ParamCloses) {
			text = s.now.Add(fromNow).Format(time.RFC3339Nano)
		}
		*request.Field(p), request.Given = strings.ReplaceAll(text, "_", " "), request.Given.With(p)
	}
}

func (s *level2) printAdded(applied fsm.Applied) {
	if s.brief {
		return
	}

	if len(applied.Facts) > 0 {
		s.printBytes("facts", applied.Facts)
		s.printFacts(applied.Facts)
	}
	for _, sealed := range applied.Sealed {
		s.print("  sealed segment %d of %d facts with the digest %s", sealed.Number, sealed.Records, sealed.Digest)
	}
	if due, found := s.machine.NextDue(); found {
		s.print("  next due %s", due.Format(time.RFC3339Nano))
	}

	if topology := s.machine.Topology(); topology.Index != s.topology {
		s.topology = topology.Index
		s.printTopology(&topology)
	}
}

// printFacts names the facts for readers. It writes equal lines once.
func (s *level2) printFacts(facts []byte) {
	written := map[string]bool{}
	once := func(format string, arguments ...any) {
		if line := fmt.Sprintf(format, arguments...); !written[line] {
			written[line] = true
			s.print("  %s", line)
		}
	}

	for fact, err := range cluster.Facts(facts) {
		check(s.t, err)
		if fact.Timed != "" {
			once("fact %s", fact.Timed)
		} else if fact.Result.Code == dems.OK {
			once("fact %s with the outcome %s", fact.Op(), fact.Result.Outcome)
		}
		for _, effect := range fact.Effects {
			once("effect %s %s", effect.Outcome, effect.Reason)
		}
	}
}

func (s *level2) printTopology(topology *cluster.Topology) {
	var sites []string
	for _, site := range topology.Sites {
		sites = append(sites, fmt.Sprint(site.Node, "=", site.Phase))
	}
	s.print("  topology of level %d: %s", topology.Level, strings.Join(sites, " "))
}

// export writes the export of a city. Nodes vote with digests of these lines.
func (s *level2) export(city string) {
	picture := s.machine.Picture()
	s.print("\nexport of %s at %s", city, picture.LastChange())
	for line := range picture.Export(dems.City([]byte(city))) {
		s.print("  %s", line.AppendJSON(nil))
	}
}

// pass lets time pass, and orders a time entry.
func (s *level2) pass(duration time.Duration) {
	s.now = s.now.Add(duration)
	s.apply(cluster.Entry{Kind: cluster.TimeEntry})
}

// change orders an operator's change.
func (s *level2) change(change cluster.Change) {
	change.By, change.Time = "operator/alice", s.now
	s.print("\nchange of kind %d", change.Kind)
	s.apply(cluster.Entry{Kind: cluster.ChangeEntry, Change: change})
}

// clusterID returns a cluster ID that differs for each number. Number 0 gives the invalid zero ID.
func clusterID(number byte) cluster.ID { return cluster.ID{number} }

// raise returns a raise by a leader that knows the addresses of some nodes.
func raise(id cluster.ID, nodes ...cluster.NodeID) cluster.Change {
	change := cluster.Change{Kind: cluster.Raise, Level: cluster.Level2, Cluster: id}
	for _, node := range nodes {
		address := string(node) + ":7000"
		change.Sites = append(change.Sites, cluster.Site{Node: node, Phase: cluster.Joined, Address: address})
	}
	return change
}

// beforeRaise leaves an event, a booking, a key and city logs of level 1. It also tries the features of level 2, which are rejected.
func (s *level2) beforeRaise() {
	s.do(`
		OTWM0001 addEvent conference/OTWM010129 capacity=3
		MTLC0077 bookEvent conference/OTWM010129 key=early
		OTWM0001 addEvent conference/OTWM010129 title=Early
		OTWM0001 removeEvent conference/OTWM010129 ifMatch=*`)
	for op := dems.HoldSeat; op <= dems.ListWaitlist; op++ {
		s.do(fmt.Sprint("TORM0001 ", op, " ", everyParameter))
	}

	s.pass(time.Second)
	s.putNode("n4", "n4:7000")
}

func (s *level2) raising() {
	s.change(raise(clusterID(0), "n1", "n2", "n3")) // rejected: no ID
	s.change(raise(clusterID(1), "n1", "n2"))       // rejected: no address for n3
	s.change(raise(clusterID(1), "n1", "n2", "n3"))
	s.change(raise(clusterID(2), "n1", "n2", "n3")) // the ID stays
	s.do(`
		MTLC0077 bookEvent conference/OTWM010129 key=early
		OTWM0001 getEvent conference/OTWM010129`)
}

func (s *level2) permissions() { s.permissionsUpTo(dems.ListWaitlist) }

// syntax adds the flaws that the story of level 1 hides behind others, and those of level 2.
func (s *level2) syntax() {
	s.syntaxUpTo(dems.ListWaitlist)

	for op := dems.AddEvent; op <= dems.ListWaitlist; op++ {
		command := s.command(fmt.Sprint("TORM0001 ", op, " ", everyParameter))
		command.Seconds, command.Limit = 0, 0
		if op == dems.AddEvent {
			command.Patch = dems.NewPatch(dems.Details{Title: "two\nlines"})
		}
		s.batch(command)
	}
}

// details sets an event's details, with preconditions that hold and that fail.
func (s *level2) details() {
	s.do(`
		MTLM0001 addEvent seminar/MTLE010131 title=No_capacity
		MTLM0001 addEvent seminar/MTLE010131 capacity=2 ifMatch=*
		MTLM0001 addEvent seminar/MTLE010131 capacity=2 ifNoneMatch=* title=Café_"Zoë"_東京 venue=<Hall>
		MTLM0001 addEvent seminar/MTLE010131 capacity=2 ifNoneMatch=*
		MTLM0001 addEvent seminar/MTLE010131 description=All_about_it. startTime=19:30 endTime=00:00 ifMatch=*
		MTLM0001 addEvent seminar/MTLE010131 capacity=3 ifMatch=1
		MTLM0001 removeEvent seminar/MTLE010131 ifMatch=1
		MTLC0010 bookEvent seminar/MTLE010131
		MTLC0010 getBookingSchedule
		MTLM0001 getEvent seminar/MTLE010131
		MTLM0001 listEventAvailability seminar/`)
	s.query(cluster.Query{Kind: cluster.BrowseQuery, Browse: dems.Browse{Limit: 3, Query: "CAFÉ"}})

	for line := range s.machine.Picture().Export(dems.City{'M', 'T', 'L'}) {
		if line.Kind == dems.ExportEvent {
			s.do(fmt.Sprint("MTLM0001 addEvent seminar/MTLE010131 venue= ifMatch=", line.Event.Revision))
		}
	}
	s.do("MTLC0010 getBookingSchedule")
}

// holds creates, releases and books holds, lets one of 60 s expire, and exceeds the number that a customer may have.
func (s *level2) holds() {
	s.do(`
		MTLM0001 addEvent seminar/MTLM020131 capacity=2
		MTLC0011 holdSeat seminar/MTLM030131
		MTLC0010 holdSeat seminar/MTLE010131
		MTLC0011 holdSeat seminar/MTLM020131 seconds=60
		MTLC0011 holdSeat seminar/MTLM020131
		MTLM0001 holdSeat seminar/MTLM020131 for=MTLC0010
		MTLC0012 holdSeat seminar/MTLM020131
		MTLM0001 addEvent seminar/MTLM020131 capacity=1
		MTLC0011 getBookingSchedule`)
	s.snapshot()

	s.pass(59 * time.Second)
	s.pass(time.Second)
	s.do(`
		MTLC0011 releaseHold seminar/MTLM020131
		MTLC0010 swapEvent seminar/MTLM020131 old=seminar/MTLE010131
		MTLC0011 holdSeat seminar/MTLM020131
		MTLC0011 releaseHold seminar/MTLM020131
		MTLC0011 holdSeat seminar/MTLM020131
		MTLC0011 bookEvent seminar/MTLM020131`)

	var commands []dems.Command
	for day := range dems.MaxHolds + 1 {
		event := fmt.Sprintf("tradeshow/MTLA%02d0231", 1+day)
		commands = append(commands,
			s.command("MTLM0001 addEvent "+event+" capacity=1"), s.command("MTLC0013 holdSeat "+event))
	}
	s.batch(commands...)
	s.pass(time.Hour)
}

// waits fills a waiting list, and serves it: first with bookings, and then with offers of 30 s, of which one expires.
func (s *level2) waits() {
	s.do(`
		MTLC0020 joinWaitlist seminar/MTLM030131
		MTLC0020 joinWaitlist seminar/MTLE010131
		MTLC0011 joinWaitlist seminar/MTLM020131
		MTLC0020 joinWaitlist seminar/MTLM020131
		MTLC0020 joinWaitlist seminar/MTLM020131
		MTLC0021 joinWaitlist seminar/MTLM020131
		TORC0022 joinWaitlist seminar/MTLM020131
		MTLC0023 joinWaitlist seminar/MTLM020131
		MTLC0024 joinWaitlist seminar/MTLM020131
		MTLC0025 joinWaitlist seminar/MTLM020131
		MTLC0026 joinWaitlist seminar/MTLM020131
		MTLC0021 leaveWaitlist seminar/MTLM020131
		MTLC0021 leaveWaitlist seminar/MTLM020131
		MTLM0001 listWaitlist seminar/MTLM020131 limit=2
		MTLM0001 listWaitlist seminar/MTLM020131 after=17
		MTLM0001 listWaitlist seminar/MTLM030131
		MTLC0023 getBookingSchedule
		MTLC0011 cancelEvent seminar/MTLM020131
		MTLM0001 addEvent seminar/MTLM020131 offerSeconds=30
		MTLC0010 swapEvent seminar/MTLE010131 old=seminar/MTLM020131
		TORC0022 joinWaitlist seminar/MTLM020131
		TORC0022 getBookingSchedule`)
	s.export("MTL")
	s.snapshot()

	s.pass(31 * time.Second)
	s.do(`
		MTLC0023 releaseHold seminar/MTLM020131
		MTLC0024 bookEvent seminar/MTLM020131
		MTLM0001 addEvent seminar/MTLM020131 capacity=3`)
}

// windows sends requests before, during and after an event's sales period.
func (s *level2) windows() {
	s.do(`
		MTLM0001 addEvent seminar/MTLM040131 capacity=2 opens=1m closes=1h
		MTLM0001 addEvent seminar/MTLM040131 opens=2h
		MTLC0030 bookEvent seminar/MTLM040131
		MTLC0030 holdSeat seminar/MTLM040131
		MTLC0010 swapEvent seminar/MTLM040131 old=seminar/MTLE010131
		MTLM0001 bookEvent seminar/MTLM040131 for=MTLC0030
		MTLC0031 joinWaitlist seminar/MTLM040131
		MTLM0001 previewRemoval seminar/MTLM020131`)
	s.pass(time.Minute)
	s.do(`
		MTLM0001 previewRemoval seminar/MTLM020131
		MTLC0031 holdSeat seminar/MTLM040131 seconds=3600
		MTLC0032 joinWaitlist seminar/MTLM040131`)
	s.snapshot()

	// The list ends with the sales, by time and by a manager's change. The hold outlasts them.
	s.pass(59 * time.Minute)
	s.do(`
		MTLC0031 bookEvent seminar/MTLM040131
		MTLM0001 addEvent seminar/MTLM040131 opens= closes=
		MTLC0032 joinWaitlist seminar/MTLM040131
		MTLM0001 addEvent seminar/MTLM040131 closes=-1s`)
}

// monthlyLimit has a customer on a waiting list reach the limit of three events a month in other cities, with a hold.
func (s *level2) monthlyLimit() {
	s.do(`
		OTWM0001 addEvent seminar/OTWM010331 capacity=1
		OTWM0001 addEvent seminar/OTWM020331 capacity=1
		OTWM0001 addEvent seminar/OTWM030331 capacity=1
		OTWM0001 addEvent seminar/OTWM040331 capacity=1
		OTWC0040 bookEvent seminar/OTWM010331
		TORC0041 joinWaitlist seminar/OTWM010331
		TORC0041 bookEvent seminar/OTWM020331
		TORC0041 bookEvent seminar/OTWM030331
		TORC0041 holdSeat seminar/OTWM040331
		OTWC0040 cancelEvent seminar/OTWM010331
		TORC0041 holdSeat seminar/OTWM010331
		OTWC0040 bookEvent seminar/OTWM010331
		TORC0041 joinWaitlist seminar/OTWM010331`)
}

// boxOfficeRemovals removes events that have holds, waiting lists and titles.
func (s *level2) boxOfficeRemovals() {
	s.do(`
		OTWC0042 joinWaitlist seminar/OTWM040331
		OTWM0001 removeEvent seminar/OTWM040331 bookings=refuse
		OTWM0001 previewRemoval seminar/OTWM040331
		OTWM0001 removeEvent seminar/OTWM040331 ifMatch=*`)

	// A booking moves past the event that its customer holds, and past one that is not on sale.
	s.do(`
		OTWM0001 addEvent seminar/OTWM010331 title=First
		OTWM0001 addEvent seminar/OTWM020331 capacity=9 title=Second
		OTWM0001 addEvent seminar/OTWM030331 capacity=9 opens=1h
		OTWM0001 addEvent seminar/OTWM050331 capacity=9
		OTWC0040 holdSeat seminar/OTWM020331
		OTWC0040 getBookingSchedule
		OTWM0001 listWaitlist seminar/OTWM010331
		OTWM0001 removeEvent seminar/OTWM010331`)
}

// everyKey sends each kind of write twice with one idempotency key, and then a different write with that key.
func (s *level2) everyKey() {
	for op := dems.AddEvent; op <= dems.ListWaitlist; op++ {
		if op.Mutates() {
			line := fmt.Sprint("TORM0001 ", op, " ", everyParameter, " key=", op)
			s.batch(s.command(line), s.command(line), s.command(line+" seminar/TORM020131"))
		}
	}
}

// clocks sets the time back by less than 10 s, which the state ignores, and then by more, which it follows.
func (s *level2) clocks() {
	s.pass(time.Minute)
	s.pass(-9 * time.Second)
	s.do("OTWM0001 holdSeat conference/OTWM010129 for=OTWC0050")
	s.pass(-time.Minute)
	s.do("OTWM0001 holdSeat conference/OTWM010129 for=OTWC0051")
	s.pass(time.Hour)
}

func (s *level2) putNode(id cluster.NodeID, address string) {
	s.change(cluster.Change{Kind: cluster.PutNode, Node: id, Address: address})
}

func (s *level2) removeNode(id cluster.NodeID) {
	s.change(cluster.Change{Kind: cluster.RemoveNode, Node: id})
}

// nodes takes added nodes through every phase, and then exceeds the maximum number of nodes.
func (s *level2) nodes() {
	cities, n2 := s.machine.Cities().String(), voter("n2", 5) // the chapter replacements has left it at incarnation 5
	nonvoter := func(id cluster.NodeID) cluster.Member {
		return cluster.Member{ID: id, Incarnation: 1, Suffrage: cluster.Nonvoter}
	}

	s.registerNode("n4", 1, cities)
	s.putNode("n4", "n4:7000")
	s.putNode("n4", "n4:7000")
	s.removeNode("n4") // it never came
	s.putNode("n4", "n4:7000")
	s.configure(n2, nonvoter("n4"))
	s.registerNode("n4", 1, cities)
	s.configure(n2, voter("n4", 1))
	s.putNode("n4", "elsewhere:7000")
	s.query(cluster.Query{Kind: cluster.RegistryQuery})

	s.removeNode("n4")
	s.putNode("n4", "n4:7001") // it stays after all
	s.removeNode("n4")
	s.removeNode("n4")
	s.snapshot()
	s.configure(n2)
	s.putNode("n4", "n4:7000")

	s.configure(n2, nonvoter("n5")) // the leader adds a node whose addition was withdrawn
	s.configure(n2)
	s.configure() // n2 is removed while it is being replaced
	s.removeNode("n2")
	s.removeNode("n3")
	s.removeNode("n1")

	s.brief = true
	for i := range cluster.MaxNodes - 2 { // n1 and n3 are still there
		s.putNode(cluster.NodeID(fmt.Sprint("m", i)), "m:7000")
	}
	s.brief = false
	s.putNode("n6", "n6:7000")
}

// restoring begins a cluster from a backup that lacks a segment and a city log of level 1.
func (s *level2) restoring() {
	s.apply(cluster.Entry{Kind: cluster.RestoreEntry, Backup: s.machine.BackupID()})
	s.founding()
	s.putNode("n4", "n4:7000")

	change := raise(clusterID(3), "n1", "n2", "n3")
	change.KeepFrom, change.LostLogs = 2, []dems.City{{'M', 'T', 'L'}}
	s.change(change)
	s.do("MTLC0010 getBookingSchedule")
}

// trimming drops the records of level 1, then a sealed segment, and then the open one.
func (s *level2) trimming() {
	trim := func(ago time.Duration) {
		s.change(cluster.Change{Kind: cluster.TrimHistory, Before: s.now.Add(-ago)})
		history := s.machine.History()
		s.print("  the history begins after %s, with segment %d", history.Floor, history.FirstKept())
	}

	trim(1000 * time.Hour) // before everything
	trim(12 * time.Hour)
	s.now = s.now.Add(cluster.SegmentSpan)
	s.do("MTLC0060 bookEvent seminar/MTLE010131")
	trim(time.Hour)
	trim(-time.Second)
}

func (s *level2) cities() {
	put := func(city, name string) {
		s.change(cluster.Change{Kind: cluster.PutCity, City: dems.NamedCity{City: dems.City([]byte(city)), Name: name}})
	}

	put("QUE", "Quebec")
	put("QUE", "Quebec")
	put("QUE", "Ville de Québec")
	put("BAD", "One, two") // a name can't have a comma
	s.do(`
		QUEM0001 addEvent seminar/QUEM010431 capacity=1
		TORC0070 bookEvent seminar/QUEM010431`)
	s.query(cluster.Query{Kind: cluster.RegistryQuery})

	s.brief = true
	for i := 0; len(s.machine.Cities()) < dems.MaxCities; i++ {
		put(fmt.Sprintf("A%c%c", 'A'+i/26, 'A'+i%26), fmt.Sprint("City ", i)) // AAA, AAB and so on
	}
	s.brief = false
	put("VAN", "Vancouver")
}

// longList overfills a waiting list, with batches that only level 2 allows. Their facts fill segments.
// Then sales close, and one entry cannot end all waits.
func (s *level2) longList() {
	s.do("QUEM0001 addEvent seminar/QUEM010431 closes=1h")

	const customersOfCity = 10_000
	join, cities := s.command("QUEM0001 joinWaitlist seminar/QUEM010431 for=QUEC0001"), s.machine.Cities()
	var commands []dems.Command
	for i := range dems.MaxWaiting + 1 {
		join.Customer.City, join.Customer.Number = cities[i/customersOfCity].City, uint16(i%customersOfCity)
		commands = append(commands, join)
	}

	s.brief = true
	for batch := range slices.Chunk(commands, cluster.MaxStreamCommands) {
		s.brief = len(batch) == cluster.MaxStreamCommands // print only the last batch, which has the rejection
		s.batch(batch...)
	}

	s.pass(time.Hour)
	s.brief = true
	for s.waiting(join.Event) {
		s.pass(0)
	}
	s.brief = false
}

// waiting reports whether an event has a waiting list.
func (s *level2) waiting(event dems.EventKey) bool {
	for line := range s.machine.Picture().Export(event.ID.City) {
		if line.Kind == dems.ExportWait {
			return true
		}
	}
	return false
}
