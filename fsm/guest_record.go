package fsm

import (
	"crypto/sha256"
	"iter"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/tidwall/btree"
	"github.com/zeebo/xxh3"
)

// From level 11 on, each event has a guest record, which lets a guest list be imported again without undoing what has
// happened since. It consists of marks: who has left, whose contact was erased, and which customer a row stands for. Few
// events have any, so the marks of all events are in one table. They are deleted only together with their event.

// guestTable has the guest records, and the secret for the IDs of imported guests.
type guestTable struct {
	marks  sortedSet[guestMark]
	secret [16]byte // zero below level 11; it never changes afterwards
}

// guestVersion is the kind of a record's first mark, whose key is the index of the last entry that changed the record.
const guestVersion cluster.GuestMarkKind = 0

// guestMark is a cluster.GuestMark with its event.
type guestMark struct {
	event    uint64 // its tag
	key      dems.GuestKey
	customer *dems.UserID // of a link; never changed in place
	kind     cluster.GuestMarkKind
	city     dems.City // of the manager who stored a link
}

func (g guestMark) precedes(other guestMark) bool {
	switch {
	case g.event != other.event:
		return g.event < other.event
	case g.kind != other.kind:
		return g.kind < other.kind
	case g.city != other.city:
		return slices.Compare(g.city[:], other.city[:]) < 0
	}
	return g.key < other.key
}

func (g *guestMark) view() cluster.GuestMark {
	mark := cluster.GuestMark{Kind: g.kind, Key: g.key}
	if g.customer != nil {
		mark.Customer = *g.customer
	}
	return mark
}

func (g *guestMark) hash() hash {
	var customer uint64
	if g.customer != nil {
		customer = userTag(*g.customer)
	}
	return hashOf(guestMarkSeed, g.event, uint64(g.kind), dems.UserID{City: g.city}.Order(), uint64(g.key), customer)
}

func newGuestTable() guestTable { return guestTable{marks: newSortedSet(guestMark.precedes)} }

func (t *guestTable) tree() *btree.BTreeG[guestMark] { return treeOf(t.marks) }

func (t *guestTable) copy() guestTable { return guestTable{t.tree().Copy(), t.secret} }

func (t *guestTable) hasSecret() bool { return t.secret != [16]byte{} }

// secretHash is zero below level 11. The secret goes through SHA-256 for the same reason as in codeKeys.hash.
func (t *guestTable) secretHash() hash {
	if !t.hasSecret() {
		return hash{}
	}
	hidden := sha256.Sum256(t.secret[:])
	return xxh3.Hash128Seed(hidden[:], guestSecretSeed)
}

func (t *guestTable) recompute(p *pace) (total sum) {
	total.add(t.secretHash())
	for mark := range t.tree().Scan {
		total.add(mark.hash())
		p.count()
	}
	return total
}

// from returns first, if it exists, and the marks after it that have the same event, kind and city.
func (t *guestTable) from(first guestMark) iter.Seq[guestMark] {
	return func(yield func(guestMark) bool) {
		t.tree().Ascend(first, func(mark guestMark) bool {
			return mark.event == first.event && mark.kind == first.kind && mark.city == first.city && yield(mark)
		})
	}
}

// version returns the index of the last entry that changed the record of e, or 0.
func (t *guestTable) version(e *event) uint64 {
	for mark := range t.from(guestMark{event: e.tag, kind: guestVersion}) {
		return uint64(mark.key)
	}
	return 0
}

// ensureGuestSecret sets the secret when the cluster reaches level 11. It is derived from the first key of ticket codes,
// so restoring an older backup and raising it again usually gives the same one. It is stored, because a restore
// replaces a key that no ticket has used.
func (m *Machine) ensureGuestSecret() {
	if m.guestRecords.hasSecret() || !feature.Has(m.Level(), feature.GuestRecords) {
		return
	}

	derived := sha256.Sum256(append([]byte("guest IDs"), m.codes.keys[0].secret[:]...))
	m.guestRecords.secret = [16]byte(derived[:])
	m.common.add(m.guestRecords.secretHash())
}

// noteIfLeft marks the order of g, whose tickets have just been removed. It also marks the customer, if she has no other
// ticket of the event.
func (m *Machine) noteIfLeft(g *seatGroup) {
	if !feature.Has(m.Level(), feature.GuestRecords) {
		return
	}

	c := m.customers.at(m.customerOf(g.seat))
	if !c.hasBooked(g.event) {
		m.markGuest(g.event, guestMark{kind: cluster.GuestLeft, key: dems.GuestKey(c.id.Fingerprint())})
	}
	if o := m.orderOf(g.seat); o != nil {
		key := dems.OrderKey{Customer: c.id, ID: o.id}
		m.markGuest(g.event, guestMark{kind: cluster.GuestLeft, key: dems.GuestKey(key.Fingerprint())})
	}
}

// noteErased marks user at each event that she has booked.
func (m *Machine) noteErased(user dems.UserID) {
	c := m.customer(user)
	if c == nil || !feature.Has(m.Level(), feature.GuestRecords) {
		return
	}

	m.reportWork(c.bookings.Len())
	mark := guestMark{kind: cluster.GuestErased, key: dems.GuestKey(user.Fingerprint())}
	for seatKey := range c.bookings.All() {
		m.markGuest(m.eventOf(seatKey), mark)
	}
}

// linkGuests executes dems.LinkGuests.
func (m *Machine) linkGuests(command *dems.Command) dems.Code {
	request, err := cluster.Decode(*command.Payload, "links", cluster.GuestLinksFields)
	switch {
	case err != nil:
		return dems.MalformedRequest
	case !command.By.IsManager():
		return dems.ForbiddenRole
	case slices.ContainsFunc(request.Links, func(link dems.GuestLink) bool { return !m.isCustomer(link.Customer) }):
		return dems.InvalidUserID
	case !m.cities.Has(request.Event.ID.City):
		return dems.EventNotFound
	}
	_, e := m.find(request.Event)
	if e == nil {
		return dems.EventNotFound
	}

	mark := guestMark{event: e.tag, kind: cluster.GuestLinked, city: command.By.City}
	count := 0
	for range m.guestRecords.from(mark) {
		count++
	}
	for _, link := range request.Links {
		mark.key = link.Key
		if _, exists := m.guestRecords.marks.Get(mark); !exists {
			count++
		}
	}
	if count > m.limits.guestLinks {
		return dems.PreconditionFailed
	}

	for _, link := range request.Links {
		mark.key, mark.customer = link.Key, new(link.Customer)
		m.markGuest(e, mark)
	}
	return dems.OK
}

// markGuest adds mark to the record of e, which need not be open.
func (m *Machine) markGuest(e *event, mark guestMark) {
	mark.event = e.tag
	m.setGuestMark(mark)

	if version := m.guestRecords.version(e); version != m.index {
		m.deleteGuestMark(guestMark{event: e.tag, kind: guestVersion, key: dems.GuestKey(version)})
		m.setGuestMark(guestMark{event: e.tag, kind: guestVersion, key: dems.GuestKey(m.index)})
	}
}

func (m *Machine) setGuestMark(mark guestMark) {
	if former, found := m.guestRecords.marks.Set(mark); found {
		m.common.remove(former.hash())
	}
	m.common.add(mark.hash())
}

func (m *Machine) deleteGuestMark(mark guestMark) {
	if former, found := m.guestRecords.marks.Delete(mark); found {
		m.common.remove(former.hash())
	}
}

// dropGuestRecord deletes the record of e.
func (m *Machine) dropGuestRecord(e *event) {
	var marks []guestMark
	m.guestRecords.tree().Ascend(guestMark{event: e.tag}, func(mark guestMark) bool {
		if mark.event == e.tag {
			marks = append(marks, mark)
		}
		return mark.event == e.tag
	})

	m.reportWork(len(marks))
	for _, mark := range marks {
		m.deleteGuestMark(mark)
	}
}

// findGuests answers search, and returns the version of the answer. A page is short enough to count as one step.
func (s *state) findGuests(search *cluster.GuestSearch) (page cluster.GuestPage, version uint64) {
	if search.Event == (dems.EventKey{}) {
		return cluster.GuestPage{Secret: s.guestRecords.secret}, s.topology.Index
	}
	if !s.cities.Has(search.Event.ID.City) {
		return page, 0
	}

	city, e := s.find(search.Event)
	version = city.membership(typeOf(search.Event))
	if e == nil {
		return page, version
	}

	page.Inherited = !e.isRecorded
	version = max(version, s.guestRecords.version(e))
	for kind := max(search.From.Kind, cluster.GuestLeft); kind <= cluster.GuestLinked; kind++ {
		first := guestMark{event: e.tag, kind: kind}
		if kind == search.From.Kind {
			first.key = search.From.Key
		}
		if kind == cluster.GuestLinked {
			first.city = search.City
		}

		for mark := range s.guestRecords.from(first) {
			if len(page.Marks) == dems.MaxPage {
				page.Next = mark.view()
				return page, version
			}
			page.Marks = append(page.Marks, mark.view())
		}
	}
	return page, version
}

// checkGuests checks that the secret fits the level, and that each record belongs to an event and has a version.
func (m *Machine) checkGuests() error {
	if m.guestRecords.hasSecret() != feature.Has(m.Level(), feature.GuestRecords) {
		return broken("the secret of guest IDs does not fit level %d", m.Level())
	}
	if m.guestRecords.marks.Len() == 0 {
		return nil
	}

	var recorded []uint64 // the tags of the events that have a record
	for _, e := range m.events.All() {
		m.pace.count()
		if version := m.guestRecords.version(e); version != 0 && version <= m.index {
			recorded = append(recorded, e.tag)
		}
	}
	slices.Sort(recorded)

	for mark := range m.guestRecords.tree().Scan {
		m.pace.count()
		_, hasEvent := slices.BinarySearch(recorded, mark.event)
		if !hasEvent || mark.customer != nil && !m.isCustomer(*mark.customer) {
			return broken("a guest record has no event or no version, or links to nobody")
		}
	}
	return nil
}

func guestMarkFields(c *cluster.Codec, mark *guestMark) {
	c.Uint(&mark.event)
	cluster.Integer(c, &mark.kind, int(cluster.GuestLinked))
	cluster.GuestKeyFields(c, &mark.key)
	if mark.kind != cluster.GuestLinked {
		return
	}

	if c.Reading() {
		mark.customer = new(dems.UserID)
	}
	c.Fixed(mark.city[:])
	c.User(mark.customer)
}

func (o *snapshotWriter) writeGuests(t *guestTable) {
	if !t.hasSecret() {
		return
	}

	o.record(guestSecretBlock, func(c *cluster.Codec) { c.Fixed(t.secret[:]) })
	for mark := range t.tree().Scan {
		o.record(guestMarkBlock, func(c *cluster.Codec) { guestMarkFields(c, &mark) })
	}
}

func (in *snapshotReader) takeGuestSecret(c *cluster.Codec) error {
	t := &in.machine.guestRecords
	isRepeated := t.hasSecret()
	c.Fixed(t.secret[:])
	if isRepeated || !t.hasSecret() || !feature.Has(in.level, feature.GuestRecords) {
		return bad("an impossible secret of guest IDs at level %d", in.level)
	}
	return nil
}

func (in *snapshotReader) takeGuestMark(c *cluster.Codec) error {
	t := &in.machine.guestRecords
	var mark guestMark
	guestMarkFields(c, &mark)
	if last, found := t.tree().Max(); !t.hasSecret() || found && !last.precedes(mark) {
		return bad("a mark of a guest record is out of order")
	}
	t.tree().Load(mark)
	return nil
}
