package frozen

import (
	"fmt"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// This is the script for feature level 4. It has no assertions, and many of its commands are meant to be rejected: its
// output must equal the log.txt.gz that a release wrote in testdata. story_test.go explains that, and the commands' syntax.
//
// This file also compiles against every release that knows level 4.

func init() { stories[4] = story{chapters: level4Chapters, contents: level4Contents} }

// level4 records the story of level 4.
type level4 struct {
	*level3
	salt uint64 // for the next entry; a leader's random contribution to ticket codes
}

func newLevel4(r *recorder) *level4 {
	r.parse = func(request dems.Request) (dems.Command, error) {
		catalogue := dems.Catalogue{Cities: r.machine.Cities(), AnyType: true}
		return catalogue.Parse(request)
	}
	return &level4{level3: newLevel3(r)}
}

// level4Chapters raises a cluster that has orders of level 3, and tells the earlier stories on events, seats and orders
// again. Then come the chapters that only level 4 has.
func level4Chapters(r *recorder) []func() {
	s := newLevel4(r)
	r.later = s

	return []func(){
		r.founding, s.level3.beforeRaise, s.level3.raising, s.beforeRaise, s.raising,
		r.bookings, r.reads, s.permissions, s.syntax, r.removals, r.keys, r.sessions,
		s.details, s.holds, s.waits, s.windows, s.monthlyLimit, s.boxOfficeRemovals, s.everyKey, s.clocks,
		s.types, s.ownEvents, s.parties, s.partiesWaiting, s.putOrders, s.heldOrders, s.door, s.paidEvents,
		s.orderRemovals, s.newOperations, s.settings,
		s.revisions, s.offers, s.replacements, s.checkOuts,
		s.plans, s.places, s.reseating, s.seatedRemovals, s.salts, s.limits, s.manyPlans,
	}
}

// level4Contents lists the texts that the log must contain: those of level 3, and what level 4 adds.
func level4Contents(expect func(format string, arguments ...any)) {
	level3Contents(expect)
	for _, op := range dems.Ops() {
		if op.Describe().Level > 4 {
			continue
		}

		expect("result %s ok\n", op)
		for _, code := range op.Refusals() {
			if code != impossibleRefusals[op] && !isAboveLevel4(op, code) {
				expect("result %s %s\n", op, code)
			}
		}
	}

	for _, text := range []string{
		" outcome replaced", " outcome checkedOut", "fact openSales", "The level is raised to 4",
		"cause no_target", "cause event_full", "seated apart", `"kind":"plan"`, `"place":"`, `"blocked":`,
	} {
		expect("%s", text)
	}
}

func (s *level4) stamp(entry *cluster.Entry) {
	s.level3.stamp(entry)
	entry.Salt, s.salt = s.salt, 0
}

// setParameters removes the defaults of parameters that level 4 has made optional. In an order, it adds places and
// apart to the JSON of the last item.
func (s *level4) setParameters(request *dems.Request, named map[string]string) {
	s.level3.setParameters(request, named)
	omitUnless := func(isGiven bool, p dems.Parameter) {
		if !isGiven {
			*request.Field(p), request.Given = "", request.Given&^(1<<p) // Given is a bit set of parameters
		}
	}

	switch op, _ := dems.ParseOp(request.Op); op {
	case dems.CheckIn, dems.CheckOut:
		omitUnless(named["ticket"] != "", dems.ParamTicket)
		omitUnless(named["ticket"] == "" && named["all"] == "", dems.ParamCode)
	case dems.ReplaceTicket:
		omitUnless(named["for"] != request.By, dems.ParamCustomerID)
		omitUnless(named["orderID"] != "", dems.ParamOrderID)
	case dems.PutOrder:
		items := strings.TrimSuffix(request.Items, "}]")
		if places := named["places"]; places != "" {
			items += `,"places":["` + strings.ReplaceAll(places, ",", `","`) + `"]`
		}
		if named["apart"] != "" {
			items += `,"apart":true`
		}
		request.Items = items + "}]"
	}
}

// printAdded writes what removals add to their results.
func (s *level4) printAdded(applied fsm.Applied) {
	s.level3.printAdded(applied)
	for fact, err := range cluster.Facts(applied.Facts) {
		check(s.t, err)
		for _, affected := range fact.Result.Affected {
			if affected.Cause != "" {
				s.print("  %s is cancelled with the cause %s", affected.Customer, affected.Cause)
			}
			if affected.Apart {
				s.print("  %s is seated apart", affected.Customer)
			}
		}
	}
}

// eachNewOp calls do with a command line for each operation that level 4 adds. The caller has to put a user in front of
// it.
func eachNewOp(do func(line string)) {
	for op := dems.GetTicket; op <= dems.RemovePlan; op++ {
		do(fmt.Sprint(" ", op, " ", everyParameter, ` planID=TOR:any rows=[{"places":"1"}]`))
	}
}

// beforeRaise leaves a used order and a held one at level 3. It also tries the features of level 4, which are rejected.
// One of them is a hold of more than 3600 s.
func (s *level4) beforeRaise() {
	eachNewOp(func(line string) { s.do("TORM:ann" + line) })
	s.do(`
		OTWC:old putOrder orderID=O items=conference/OTWM010129 key=old
		OTWC:late putOrder orderID=P items=conference/OTWM010129 holdSeconds=60
		OTWD:gate checkIn conference/OTWM010129 code=O#0
		OTWD:gate checkIn conference/OTWM010129 ticket=O#0
		OTWC:old cancelOrder orderID=O ifMatch=1
		OTWC:new bookEvent conference/OTWM010129 places=A/1
		OTWS:web holdSeat conference/OTWM010129 for=OTWC:new seconds=3601
		OTWM0001 addEvent conference/OTWM010129 plan=OTW:any`)
}

// raising gives the orders a revision. Their codes stay.
func (s *level4) raising() {
	s.raiseTo(cluster.Level4, clusterID(1), codeSecret(4))
	s.do(`
		OTWC:old putOrder orderID=O items=conference/OTWM010129 key=old
		OTWC:old getOrder orderID=O
		OTWD:gate checkOut conference/OTWM010129 code=O#0
		OTWC:late putOrder orderID=P items=conference/OTWM010129 ifMatch=1`)
	s.export("OTW")
}

// newOperations sends each operation of level 4 from every kind of user, with a reused idempotency key, and with
// invalid values.
func (s *level4) newOperations() {
	eachNewOp(func(line string) {
		for _, user := range strings.Fields("TORM0001 MTLM0001 TORC0007 MTLC0008 MTLS:web TORD:gate MTLD:gate") {
			s.do(user + line)
		}

		line = fmt.Sprint("TORM0001", line, " key=", s.number) // the batch number makes the key unique
		s.batch(s.command(line), s.command(line), s.command(line+" planID=TOR:other ticket=2"))

		command := s.command(line)
		command.Key, command.Ticket, command.Code = "", 0, dems.TicketCode{}
		if command.Plan != nil {
			command.Plan.ID = "VAN:any"
		}
		s.batch(command)
		s.flawed(s.command(line))
	})
}

// revisions covers preconditions on orders, and holds of 14 days (1209600 s). A day before they expire, it books part
// of one.
func (s *level4) revisions() {
	s.do(`
		TORM:ann addEvent play/TOR:long capacity=9 date=2033-01-01 seatsPerCustomer=4
		TORC:al putOrder orderID=R items=play/TOR:long ifMatch=*
		TORS:web putOrder for=TORC:al orderID=R items=play/TOR:long holdSeconds=1209600 ifNoneMatch=*
		TORC:al putOrder orderID=R items=play/TOR:long ifNoneMatch=*
		TORC:al cancelOrder orderID=R ifMatch=1
		TORS:web holdSeat play/TOR:long for=TORC:bo seats=3 seconds=1209600
		TORM:ann addEvent play/TOR:long closes=1h`)
	s.pass(13 * 24 * time.Hour)
	s.do(`
		TORC:bo bookEvent play/TOR:long seats=2
		TORC:al putOrder orderID=R items=play/TOR:long ifMatch=*
		TORC:al cancelOrder orderID=R ifMatch=*`)
}

// offers has a waiting list that is served only when sales open, and an order that takes over an offer with its expiry.
func (s *level4) offers() {
	s.do(`
		TORM:ann addEvent play/TOR:soon capacity=1 date=2033-01-02 seatsPerCustomer=4 offerSeconds=7200
		TORC:al bookEvent play/TOR:soon
		TORC:bo joinWaitlist play/TOR:soon seats=2
		TORC:bo joinWaitlist play/TOR:soon
		TORM:ann addEvent play/TOR:soon capacity=2 opens=1h`)
	s.snapshot()

	s.pass(2 * time.Hour)
	s.do(`
		TORC:bo putOrder orderID=S items=play/TOR:soon holdSeconds=60
		TORC:bo putOrder orderID=S items=play/TOR:soon,play/TOR:many holdSeconds=60
		TORC:bo putOrder orderID=S items=play/TOR:many holdSeconds=60`)
	s.pass(time.Hour)
}

// replacements replaces tickets with new ones, and transfers them to other customers. bo already has a hold, cy has the
// most seats allowed, and di is at the monthly limit.
func (s *level4) replacements() {
	s.putLimit(new(1))
	s.do(`
		TORM:ann addEvent play/TOR:gift capacity=20 date=2033-02-01 seatsPerCustomer=5
		TORM:ann addEvent play/TOR:other capacity=9 date=2033-02-02
		TORC:al putOrder orderID=T items=play/TOR:gift*5
		TORC:bo holdSeat play/TOR:gift
		TORC:cy bookEvent play/TOR:gift seats=5
		MTLC:di bookEvent play/TOR:other
		TORC:al getTicket ticket=T#0
		TORC:bo getTicket ticket=T#0
		TORC:al replaceTicket ticket=T#0
		TORD:gate checkIn play/TOR:gift code=T#0
		TORD:gate checkIn play/TOR:gift code=#0
		TORC:al replaceTicket ticket=#0
		TORC:al replaceTicket ticket=T#0
		TORC:al replaceTicket ticket=T#1 for=TORC:ed
		TORS:web replaceTicket ticket=T#1 for=TORC:bo
		TORS:web replaceTicket ticket=T#1 for=TORC:cy
		TORS:web replaceTicket ticket=T#1 for=MTLC:di
		TORS:web replaceTicket ticket=T#1 for=TORC:ed
		TORS:web replaceTicket ticket=T#2 for=TORC:ed orderID=present
		TORC:al replaceTicket ticket=T#3 orderID=split
		TORC:al getOrder orderID=T`)

	schedule := s.command("TORC:cy getBookingSchedule")
	s.query(cluster.Query{Kind: cluster.OperationQuery, Command: schedule, Browse: dems.Browse{Limit: 1}})
}

// checkOuts checks guests out, and in again.
func (s *level4) checkOuts() {
	s.do(`
		MTLC:flo putOrder orderID=U items=play/TOR:gift*2
		TORD:gate checkOut play/TOR:none code=U#0
		TORD:gate checkOut play/TOR:gift code=0
		TORD:gate checkOut play/TOR:other code=U#0
		TORD:gate checkOut play/TOR:gift code=U#0
		TORD:gate checkIn play/TOR:gift ticket=U#0
		TORM:ann checkIn play/TOR:gift ticket=U#0
		TORD:gate checkIn play/TOR:gift code=U#1
		TORD:gate checkOut play/TOR:gift code=U#0
		TORM:ann checkOut play/TOR:gift ticket=U#0
		MTLM0001 cancelOrder for=MTLC:flo orderID=U`)
	s.snapshot()

	s.do(`
		TORD:side checkIn play/TOR:gift code=U#0
		TORD:side checkIn play/TOR:gift code=U#0
		TORD:gate checkOut play/TOR:gift all=true
		TORM:ann checkOut play/TOR:gift all=true
		TORM:ann undoCheckIn play/TOR:gift ticket=U#1
		TORM:ann getEvent play/TOR:gift`)
}

// plans uploads, uses and removes seating plans. In hall, "|" is an aisle, and rank 2 makes the front row the worse
// one.
func (s *level4) plans() {
	const hall = `rows=[{"row":"A","category":"pit","places":"1-4","rank":2},` +
		`{"row":"B","category":"pit","places":"5,3,1|2,4,6"},{"section":"Left","row":"1","category":"box","places":"1-2"}]`
	s.do(`
		TORM:ann removePlan planID=TOR:hall
		TORM:ann addEvent play/TOR:mon date=2033-03-07 plan=TOR:hall
		TORM:ann putPlan planID=TOR:hall rows=[{"places":"1-9"}]
		TORM:ann putPlan planID=TOR:hall name=Théâtre ` + hall + `
		TORM:ann putPlan planID=TOR:twin ` + hall + `
		TORM:ann putPlan planID=TOR:small rows=[{"row":"C","category":"pit","places":"1|2|3|4|5"}]
		TORM:ann addEvent play/TOR:mon date=2033-03-07 plan=TOR:hall seatsPerCustomer=6 blocked=A/1 categories={"yard":3}
		TORM:ann addEvent play/TOR:tue date=2033-03-08 plan=TOR:hall seatsPerCustomer=6
		TORM:ann addEvent play/TOR:wed date=2033-03-09 plan=TOR:small seatsPerCustomer=6
		TORM:ann addEvent play/TOR:mon blocked=Z/1
		TORM:ann addEvent play/TOR:gift plan=TOR:hall
		TORM:ann addEvent play/TOR:mon categories={"pit":3,"yard":4}
		TORM:ann putPlan planID=TOR:hall name=Théâtre ` + hall + `
		TORM:ann putPlan planID=TOR:hall ` + hall + `
		TORM:ann removePlan planID=TOR:hall`)

	// The maximum number of unnumbered categories leaves no room for those of the plan.
	var counted []string
	for i := range dems.MaxCategories {
		counted = append(counted, fmt.Sprintf(`"c%d":1`, i))
	}
	s.do("TORM:ann addEvent play/TOR:mon categories={" + strings.Join(counted, ",") + "}")
}

// places sells numbered seats, and reads plans and seat maps.
func (s *level4) places() {
	s.do("TORC:al bookEvent play/TOR:mon category=pit places=B/1")
	// Ask for a seat of another category, a taken one, a blocked one, and four together. "*4" extends the order's item.
	for _, op := range []dems.Op{dems.BookEvent, dems.HoldSeat, dems.PutOrder} {
		s.do(fmt.Sprintf(`
			TORC:bo %[1]s places=Left/1/1
			TORC:bo %[1]s places=B/1
			TORC:bo %[1]s places=A/1
			TORC:bo %[1]s*4 seats=4`, op.String()+" play/TOR:mon category=pit items=play/TOR:mon/pit"))
	}

	s.do(`
		TORC:bo bookEvent play/TOR:tue category=pit seats=4
		TORC:bo swapEvent play/TOR:mon old=play/TOR:tue category=pit
		TORC:bo swapEvent play/TOR:mon old=play/TOR:tue category=pit apart=true
		TORM:ann bookEvent play/TOR:mon for=TORC:cy category=pit places=A/1
		TORC:di holdSeat play/TOR:mon category=box seats=2
		TORC:ed bookEvent play/TOR:mon category=yard
		TORC:flo joinWaitlist play/TOR:mon category=pit seats=5 apart=true
		TORM:ann addEvent play/TOR:mon plan=TOR:small blocked=
		TORM:ann addEvent play/TOR:mon plan=TOR:twin
		TORM:ann listBookings play/TOR:mon`)

	mon := s.command("TORM:ann getEvent play/TOR:mon").Event
	for _, browse := range []dems.Browse{
		{Limit: 9, Subject: dems.BrowsePlans},
		{Limit: 9, Subject: dems.BrowsePlans, Plan: "TOR:hall"},
		{Limit: 9, Subject: dems.BrowsePlaces, Type: mon.Type, TypeName: mon.TypeName, ID: mon.ID},
	} {
		s.query(cluster.Query{Kind: cluster.BrowseQuery, Browse: browse})
	}
	s.export("TOR")
}

// reseating changes the places of an order, and serves those who wait for a gap.
func (s *level4) reseating() {
	s.do(`
		TORC:di bookEvent play/TOR:mon seats=1
		TORC:bo cancelEvent play/TOR:mon
		TORC:gil putOrder orderID=V items=play/TOR:tue/pit*5 apart=true holdSeconds=60
		TORC:gil putOrder orderID=V items=play/TOR:tue/pit*2 holdSeconds=60
		TORC:gil putOrder orderID=V items=play/TOR:tue/pit
		TORC:gil putOrder orderID=V items=play/TOR:tue/pit*3
		TORC:gil putOrder orderID=V items=play/TOR:tue/pit*2 places=A/2,B/1
		TORC:hal joinWaitlist play/TOR:tue category=pit seats=4
		TORC:gil putOrder orderID=V items=play/TOR:tue/pit*2 places=B/3,B/1
		TORC:gil replaceTicket ticket=V#0`)
}

// seatedRemovals moves guests to their former places, to others, and apart. Their codes stay.
func (s *level4) seatedRemovals() {
	s.do(`
		TORM:ann removeEvent play/TOR:mon to=play/TOR:tue
		TORM:ann addEvent play/TOR:wed blocked=C/2
		TORM:ann previewRemoval play/TOR:tue to=play/TOR:wed
		TORM:ann removeEvent play/TOR:tue to=play/TOR:wed
		TORD:gate checkIn play/TOR:wed code=V#1
		TORM:ann removePlan planID=TOR:hall`)
}

// salts gives tickets the salts of several leaders, and then the secret of a restored cluster.
func (s *level4) salts() {
	for i, salt := range []uint64{7, 7, 8} { // arbitrary: the same leader twice, and then another
		s.salt = salt
		s.do(fmt.Sprint("TORC:ivy putOrder items=play/TOR:many orderID=W", i))
	}
	for _, salt := range []uint64{9, 10} { // the first is replaced before a ticket has it
		s.salt = salt
		s.pass(time.Second)
	}
	s.snapshot()

	s.apply(cluster.Entry{Kind: cluster.RestoreEntry, Backup: s.machine.BackupID()})
	s.founding()
	s.raiseTo(cluster.Level4, clusterID(5), codeSecret(5))
	s.do("TORC:ivy putOrder items=play/TOR:many orderID=W3")
	for i := range 4 {
		s.do(fmt.Sprintf("TORD:gate checkIn play/TOR:many code=W%d#0", i))
	}
}

// manyPlans exceeds the maximum number of seating plans.
func (s *level4) manyPlans() {
	const put = `TORM:ann putPlan rows=[{"places":"1"}] planID=TOR:`
	s.brief = true
	for i := range dems.MaxPlans {
		s.do(fmt.Sprint(put, i))
	}
	s.brief = false
	s.do(put + "one-more")
}
