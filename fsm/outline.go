package fsm

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
	"dems/internal/seating"

	"github.com/zeebo/xxh3"
)

// Outline describes a snapshot that was checked without building its state in memory.
type Outline struct {
	rest             *state // without events, customers, contacts, orders, plans and keys
	id               cluster.BackupID
	events, bookings int
	lineage          Lineage
}

// ReadOutline reads a snapshot to its end, as Restore does, and checks that its records have the digest that it carries.
// It hashes the records as they pass, and keeps only about 20 bytes of a ticket. So it cannot check the invariants.
func ReadOutline(r io.Reader, cities dems.Cities) (*Outline, error) {
	in := newOutlineReader(r, cities)
	digest, err := in.readAll()
	if err != nil {
		return nil, fmt.Errorf("read outline: %w", err)
	}

	m := in.machine
	outline := &Outline{rest: &m.state, id: cluster.BackupID{Index: m.index, Digest: digest}}
	outline.events, outline.bookings = m.Counts()
	outline.lineage = Lineage{ancestry: m.Ancestry(), numbers: m.lastBooking, oldest: m.oldestFact()}
	if err := matchDigests(in.finish(), digest); err != nil {
		return nil, fmt.Errorf("read outline: %w", err)
	}
	return outline, nil
}

// BackupID returns the ID that a backup of the state has.
func (o *Outline) BackupID() cluster.BackupID { return o.id }

// Cities returns the cities of the state. The caller must not change them.
func (o *Outline) Cities() dems.Cities { return o.rest.cities }

// Level returns the level of the state.
func (o *Outline) Level() cluster.Level { return o.rest.Level() }

// Logs describes the level-1 records of the city logs, in the order of the cities.
func (o *Outline) Logs() []CityLog { return o.rest.Logs() }

// History returns the history of the state.
func (o *Outline) History() cluster.History { return o.rest.History() }

// Clock returns the time of the latest operation in the state, in Unix milliseconds.
func (o *Outline) Clock() uint64 { return o.rest.Clock() }

// Counts returns the numbers of events and of bookings in all cities.
func (o *Outline) Counts() (events, bookings int) { return o.events, o.bookings }

// outlineReader is a snapshotReader that saves memory: for the kinds of record that can be numerous, its pass methods
// add each record's hash to passed, and discard the record. Every other kind reaches the machine as in Restore, so a
// new kind needs no code here. The pass methods decode with the codecs of Restore and hash with the functions of Apply,
// so a new field of a record needs none either.
//
// Events stay until the end, because their hashes count their holds and waits. They keep the numbers and categories of
// their seats, which the records of places leave out.
//
// Some faults that Restore rejects do not change the digest, such as records in the wrong order. The pass methods must
// check for those themselves.
type outlineReader struct {
	*snapshotReader
	passed sum

	// The hash functions look customers and orders up in the machine. holder and order are stand-ins there, which are
	// overwritten for each record. formerHolder and formerOrder keep the previous order, to check the sorting.
	holder, formerHolder *customer
	order, formerOrder   *order

	// The last check-in was of this event and ticket.
	scanned       *event
	scannedTicket uint64

	byKey  packed.Index  // the numbers of the events, by their tags
	planOf []dems.PlanID // by the number of the event
	plans  []planOutline // by ID

	// holders has markOf(customer) once for each booking, because the hash of a customer includes its number of
	// bookings. passCustomer sorts the list, and counts the equal marks.
	holders []uint64
	seed    uint64 // of the marks
}

// planOutline has the categories for which a plan has places.
type planOutline struct {
	id         dems.PlanID
	categories []seating.Category
}

func newOutlineReader(r io.Reader, cities dems.Cities) *outlineReader {
	in := &outlineReader{snapshotReader: newSnapshotReader(r, cities)}
	in.indexed = true // skips building the indexes, which an outline does not use
	in.holder, in.order = in.addStandIns()
	in.formerHolder, in.formerOrder = in.addStandIns()

	in.take[eventBlock] = in.passEventOrBooking
	in.take[customerBlock] = in.passCustomer
	in.take[batchBlock] = in.passBatch
	in.take[keyBlock] = in.passKey
	in.take[revisionBlock] = in.passRevision
	in.take[holdBlock] = in.passHold
	in.take[waitBlock] = in.passWait
	in.take[ownedKeyBlock] = in.passKey
	in.take[checkInBlock] = in.passCheckIn
	in.take[orderBlock] = in.passOrder
	in.take[refusedKeyBlock] = in.passKey
	in.take[planBlock] = in.passPlan
	in.take[takenPlacesBlock] = in.passTakenPlaces
	in.take[typesBlock] = in.passTypes
	in.take[contactBlock] = in.passContact
	return in
}

// addStandIns adds a customer and an order of that customer to the machine.
func (in *outlineReader) addStandIns() (*customer, *order) {
	c, o := new(customer), new(order)
	c.number = in.machine.customers.Add(c)
	o.customer, o.number = c.number, in.machine.orders.Add(o)
	return c, o
}

// finish returns the digest of all records.
func (in *outlineReader) finish() cluster.Digest {
	m := in.machine
	for _, e := range m.events.All() {
		in.passed.add(e.hash())
	}
	m.events = eventTable{}
	m.orders = orderTable{}
	m.customers = customerTable{forgottenAt: m.customers.forgottenAt}

	m.resum()
	m.common.addSum(in.passed)
	return m.Digest()
}

func (in *outlineReader) passEventOrBooking(c *cluster.Codec) error {
	if in.bookings > 0 {
		return in.passBooking(c)
	}
	if err := in.takeEventOrBooking(c); err != nil {
		return err
	}

	in.byKey.Add(packed.Hash(0, in.event.tag, ""), in.event.number)
	in.planOf = append(in.planOf, "")
	in.passDetails(in.event)
	return nil
}

func (in *outlineReader) passRevision(c *cluster.Codec) error {
	if err := in.takeRevision(c); err != nil {
		return err
	}
	// nextEvent has advanced in.named past the event that the record belongs to.
	in.passDetails(in.machine.events.at(in.named - 1))
	return nil
}

func (in *outlineReader) passDetails(e *event) {
	in.planOf[e.number] = e.values().Plan
	in.passed.add(e.detailsHash())
	e.details = nil
}

func (in *outlineReader) passBooking(c *cluster.Codec) error {
	var r bookingRecord
	number, err := in.readBooking(c, &r)
	if err != nil {
		return err
	}

	e := in.event
	booking, err := in.passParty(e, r.user, &r.party)
	if err != nil {
		return err
	}

	if len(in.holders) == 0 {
		in.seed = in.hasher.Sum64() // users cannot predict it, and so cannot choose IDs that collide
	}
	in.holders = append(in.holders, in.markOf(r.user))
	e.bookings.Set(number, booking)
	in.passed.add(in.machine.bookingHash(e, number, booking, in.holder))
	in.passed.add(seatHash(indexSeed, e, number, in.holder))
	return nil
}

// markOf hashes user with an unpredictable seed. Unlike with userTag, nobody can choose two names that collide. If two
// collide by chance, the next backup has another seed.
func (in *outlineReader) markOf(user dems.UserID) uint64 {
	var buffer [128]byte
	return xxh3.HashSeed(user.AppendText(buffer[:0]), in.seed)
}

// setHolder makes the stand-in customer that of user.
func (in *outlineReader) setHolder(user dems.UserID) {
	in.holder.id = user
	in.holder.tag = userTag(user)
}

// passParty is takeParty with the stand-ins for the customer and the order.
func (in *outlineReader) passParty(e *event, user dems.UserID, party *dems.Party) (of seat, err error) {
	in.setHolder(user)
	of = seatOf(in.holder.number)
	if party.OrderID != "" {
		in.order.tag = orderTag(in.holder, party.OrderID)
		of = in.order.seat(noCategory)
	}

	of.category, err = e.readCategory(party)
	return of, err
}

func (in *outlineReader) passCustomer(c *cluster.Codec) error {
	if in.lastCustomer == nil {
		slices.Sort(in.holders)
	}

	read := new(customer)
	customerFields(c, &read.id, &read.version)
	read.tag = userTag(read.id)
	if last := in.lastCustomer; last != nil && compareCustomers(last.tagged(), read.tagged()) >= 0 {
		return bad("%s is out of order", read.id)
	}
	in.lastCustomer = read

	mark := in.markOf(read.id)
	first, _ := slices.BinarySearch(in.holders, mark)
	end := first
	for end < len(in.holders) && in.holders[end] == mark {
		end++
	}
	in.passed.add(read.hashWith(end - first))
	return nil
}

func (in *outlineReader) passHold(c *cluster.Codec) error {
	var r holdRecord
	e, err := in.readHold(c, &r)
	if err != nil {
		return err
	}
	held, err := in.passParty(e, r.user, &r.party)
	if err != nil {
		return err
	}

	h := r.holdOf(held)
	e.holds.Set(h.number, h)
	e.count(h.category, 0, int(h.seats))
	in.passed.add(in.machine.holdHash(holdSeed, e, h, in.holder))
	in.passed.add(in.machine.holdHash(holdIndexSeed, e, h, in.holder))
	return nil
}

func (in *outlineReader) passWait(c *cluster.Codec) error {
	var r waitRecord
	e, err := in.readWait(c, &r)
	if err != nil {
		return err
	}
	wanted, err := in.passParty(e, r.user, &r.party)
	if err != nil {
		return err
	}

	w := r.waitFor(wanted)
	e.waits.Set(r.number, w)
	in.passed.add(in.machine.waitHash(e, r.number, w, in.holder))
	in.passed.add(seatHash(waitIndexSeed, e, r.number, in.holder))
	return nil
}

func (in *outlineReader) passBatch(c *cluster.Codec) error {
	s, b, err := in.readBatch(c)
	if err == nil {
		in.passed.add(b.hash(s.id))
	}
	return err
}

func (in *outlineReader) passKey(c *cluster.Codec) error {
	var r storedKeyRecord
	if err := in.readKey(c, &r); err != nil {
		return err
	}

	seed := keySeed
	if in.kind == refusedKeyBlock {
		seed = refusedKeySeed
	}
	in.passed.add(keyHash(seed, userTag(r.owner), r.whole))
	return nil
}

func (in *outlineReader) passCheckIn(c *cluster.Codec) error {
	var r checkInRecord
	e, err := in.readCheckIn(c, &r)
	if err != nil {
		return err
	}
	if e == in.scanned && r.ticket <= in.scannedTicket {
		return bad("a check-in of %s is out of order", e.key)
	}

	in.scanned = e
	in.scannedTicket = r.ticket
	in.passed.add(r.checkIn.hash(e, r.ticket))
	return nil
}

func (in *outlineReader) passOrder(c *cluster.Codec) error {
	var r orderRecord
	orderFields(c, &r, in.level)

	o := in.order
	in.setHolder(r.user)
	r.copyTo(o)
	o.tag = orderTag(in.holder, o.id)
	if in.lastOrder != nil && in.machine.compareOrders(in.lastOrder, o) >= 0 {
		return bad("order %q is out of order", o.id)
	}

	// The next record overwrites o, so the other stand-ins keep what compareOrders needs of it.
	in.formerHolder.id = r.user
	in.formerOrder.id = o.id
	in.formerOrder.tag = o.tag
	in.lastOrder = in.formerOrder

	for _, i := range r.namedItems {
		e := in.find(i.Event)
		if e == nil {
			return bad("an order of %s, which does not exist", i.Event)
		}
		o.items = append(o.items, item{e.number, e.categoryNamed(i.Category)})
	}
	in.passed.add(in.machine.orderHash(o))
	return nil
}

// find returns the event with a key, or nil.
func (in *outlineReader) find(key dems.EventKey) *event {
	for number := range in.byKey.Candidates(packed.Hash(0, eventTag(key), "")) {
		if e := in.machine.events.at(number); e.key == key {
			return e
		}
	}
	return nil
}

func (in *outlineReader) searchPlan(id dems.PlanID) (at int, found bool) {
	return slices.BinarySearchFunc(in.plans, id, func(p planOutline, id dems.PlanID) int { return cmp.Compare(p.id, id) })
}

func (in *outlineReader) passPlan(c *cluster.Codec) error {
	if err := in.takePlan(c); err != nil {
		return err
	}

	p := in.machine.plans[0]
	if at, _ := in.searchPlan(p.ID); at < len(in.plans) {
		return bad("plan %s is out of order", p.ID)
	}

	in.machine.plans, in.plans = nil, append(in.plans, planOutline{p.ID, p.layout.Categories()})
	in.passed.add(p.hash())
	return nil
}

func (in *outlineReader) passTakenPlaces(c *cluster.Codec) error {
	e, err := in.readTakenPlacesHead(c)
	if err != nil {
		return err
	}

	at, found := in.searchPlan(in.planOf[e.number])
	if !found {
		return bad("%s has places, and no plan", e.key)
	}

	numbered := in.plans[at].categories
	isNumbered := func(of category) bool {
		name := e.quota(of).name
		return slices.ContainsFunc(numbered, func(c seating.Category) bool { return c.Name == name })
	}
	readTakenPlaces(c, e, isNumbered, dems.MaxPlaces, placeHasher{e, &in.passed})
	return nil
}

// placeHasher is the placeReceiver that adds the places of an event to a sum.
type placeHasher struct {
	event *event
	total *sum
}

func (h placeHasher) seatTicket(number uint64, place seating.Place) {
	h.total.add(ticketPlaceHash(h.event, number, place))
}

func (h placeHasher) seatHold(number uint64, places []seating.Place) {
	h.total.addSum(holdPlacesSum(h.event, number, places))
}

func (in *outlineReader) passTypes(c *cluster.Codec) error {
	e, read, err := in.readTypes(c)
	if err == nil {
		in.passed.add(typesHash(e, read.key, read.types))
	}
	return err
}
