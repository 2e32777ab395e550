package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// catalogue has the event types, the cities' time zones and the settings. Below level 3 it has only the three built-in
// types and the default settings, and only the versions of those types are stored and hashed.
type catalogue struct {
	version  uint64          // index of the last entry that changed it; 0 below level 3
	types    []eventType     // the three built-in types, then the custom ones by name
	zones    []dems.CityZone // by city; shared with snapshots, so never changed in place
	settings dems.Settings
	offsets  []cluster.ZoneOffsets // of the zones that a rule has needed (see Zones); likewise never changed in place
}

// eventType is a type of the catalogue.
type eventType struct {
	id      typeID
	label   string
	version uint64 // index of the last entry that touched any event of the type
}

// typeID names a type. The zero typeID is none.
type typeID struct {
	kind dems.EventType
	name string // of a custom type
}

func typeOf(key dems.EventKey) typeID { return typeID{key.Type, key.TypeName} }

// key returns the key that has the type and no ID.
func (t typeID) key() dems.EventKey { return dems.EventKey{Type: t.kind, TypeName: t.name} }

func (t typeID) isOwn() bool { return t.kind == dems.OwnType }

func (t typeID) compare(other typeID) int {
	return cmp.Or(cmp.Compare(t.kind, other.kind), cmp.Compare(t.name, other.name))
}

// searchType returns the index that wanted has in list, or would have. list has the three built-in types at fixed
// indexes, followed by the custom types in sorted order.
func searchType[T any](list []T, wanted typeID, idOf func(T) typeID) (at int, found bool) {
	if wanted.kind.Valid() {
		return int(wanted.kind - dems.Conference), true
	}
	return slices.BinarySearchFunc(list, wanted, func(element T, t typeID) int { return idOf(element).compare(t) })
}

func newCatalogue() catalogue {
	c := catalogue{settings: dems.DefaultSettings()}
	for _, kind := range dems.EventTypes {
		c.types = append(c.types, eventType{id: typeID{kind: kind}})
	}
	return c
}

// copy returns a catalogue that later changes do not affect.
func (c catalogue) copy() catalogue {
	c.types = slices.Clone(c.types)
	return c
}

func (c *catalogue) search(id typeID) (int, bool) {
	return searchType(c.types, id, func(t eventType) typeID { return t.id })
}

// find returns a type, or nil.
func (c *catalogue) find(id typeID) *eventType {
	at, found := c.search(id)
	if !found {
		return nil
	}
	return &c.types[at]
}

// lastTouched returns the index of the last entry that touched any event.
func (c *catalogue) lastTouched() (index uint64) {
	for i := range c.types {
		index = max(index, c.types[i].version)
	}
	return index
}

func (c *catalogue) monthlyLimit() (limit int, limited bool) {
	if c.settings.MonthlyLimit == nil {
		return 0, false
	}
	return *c.settings.MonthlyLimit, true
}

// view returns the catalogue as clients see it, without the cities.
func (c *catalogue) view() dems.Catalogue {
	view := dems.Catalogue{Zones: c.zones, Settings: c.settings}
	for _, t := range c.types {
		view.Types = append(view.Types, dems.NamedType{Name: t.id.key().TypeString(), Label: t.label})
	}
	return view
}

// hash covers all of the catalogue but the versions of its types. It is zero below level 3.
func (c *catalogue) hash() hash {
	if c.version == 0 {
		return hash{}
	}

	view := c.view()
	encoded := cluster.AppendCatalogue(nil, &view)
	if len(c.offsets) > 0 { // there are none below level 8
		encoded = cluster.Append(encoded, &c.offsets, cluster.OffsetsFields)
	}
	return xxh3.Hash128Seed(encoded, seedFor(catalogueSeed, c.version))
}

// versionHash returns the hash of a custom type's version. It is zero for the built-in types, because headDigest hashes
// their versions.
func (t *eventType) versionHash() hash {
	if !t.id.isOwn() {
		return hash{}
	}
	return hashOf(typeSeed, xxh3.HashString(t.id.name), t.version)
}

func (c *catalogue) recompute() sum {
	total := sumOf(c.types, (*eventType).versionHash)
	total.add(c.hash())
	return total
}

// changeCatalogue calls change, gives the catalogue a new version, and keeps the digest up to date.
func (m *Machine) changeCatalogue(change func(*catalogue)) {
	m.common.removeSum(m.catalogue.recompute())
	change(&m.catalogue)
	m.catalogue.version = m.index
	m.common.addSum(m.catalogue.recompute())
}

// touchType notes that an event of a type has changed.
func (m *Machine) touchType(id typeID) {
	t := m.catalogue.find(id)
	switch {
	case t == nil:
		m.fail("there is an event of the unknown type %q", id.name)
	case t.version != m.index:
		m.common.remove(t.versionHash())
		t.version = m.index
		m.common.add(t.versionHash())
	}
}

// beginCatalogue prepares the state for level 3, which adds custom IDs and event types, time zones and settings.
func (m *Machine) beginCatalogue() {
	m.customers.forgottenAt = make([]uint64, forgottenGroups)
	for _, named := range m.cities {
		m.beginZone(named.City)
	}
	m.changeCatalogue(func(*catalogue) {}) // gives it a version, even if no city has a zone
}

// beginZone sets the initial time zone of city. Only the default cities have one.
func (m *Machine) beginZone(city dems.City) {
	if dems.DefaultCities().Has(city) {
		m.setZone(city, dems.DefaultZone)
	}
}

// setZone sets the time zone of city, and reports whether that changed anything.
func (m *Machine) setZone(city dems.City, zone string) (changed bool) {
	zones, next := slices.Clone(m.catalogue.zones), dems.CityZone{City: city, Zone: zone}
	at, found := search(zones, city.String(), func(z dems.CityZone) string { return z.City.String() })

	switch {
	case !found:
		zones = slices.Insert(zones, at, next)
	case zones[at] == next:
		return false
	default:
		zones[at] = next
	}

	m.changeCatalogue(func(c *catalogue) { c.zones = zones })
	return true
}

// putZone sets the time zone of city. If city has a name, it first adds or renames the city. Its results are as for raise.
func (m *Machine) putZone(city dems.NamedCity, zone string) (done, refused string) {
	if city.Name != "" {
		done, refused = m.putCity(city)
	}

	switch {
	case refused != "":
		return "", refused
	case !m.cities.Has(city.City):
		return "", fmt.Sprintf("there is no city %s", city.City)
	case !m.setZone(city.City, zone):
		return done, ""
	}

	// This advances the registry's version and the topology's index. A front end waits for that index, so that it can
	// read its own change.
	m.setTopology(m.topology)
	if done != "" {
		return fmt.Sprintf("%s Its time zone is %s.", done, zone), ""
	}
	return fmt.Sprintf("The time zone of %s is %s.", city.City, zone), ""
}

// putSettings applies the settings that change specifies, and returns a sentence for each one that has changed.
//
// It neither cancels nor assigns any seat. Raising the monthly limit cannot unblock a waiting list, because a customer
// whom the limit stops when their turn comes is removed from the list. Paused waiting lists resume only with the next
// confirmed time.
func (m *Machine) putSettings(change *cluster.Change) (done string) {
	former := &m.catalogue
	next := catalogue{settings: change.Settings}
	next.settings.CloseWhenOver = cmp.Or(next.settings.CloseWhenOver, former.settings.CloseWhenOver)
	next.settings.CloseCustomWhenOver = cmp.Or(next.settings.CloseCustomWhenOver, former.settings.CloseCustomWhenOver)
	next.settings.CloseAtEnd = cmp.Or(next.settings.CloseAtEnd, former.settings.CloseAtEnd)
	next.settings.OfflineDoors = cmp.Or(next.settings.OfflineDoors, former.settings.OfflineDoors)
	if change.KeepsLimit {
		next.settings.MonthlyLimit = former.settings.MonthlyLimit
	}

	before := former.describeSettings()
	for i, sentence := range next.describeSettings() {
		if sentence != before[i] {
			done += " " + sentence
		}
	}
	if done == "" {
		return ""
	}

	m.changeCatalogue(func(c *catalogue) { c.settings = next.settings })
	m.setTopology(m.topology) // advances its index; see putZone
	return done[1:]
}

// describeSettings returns a sentence for each setting.
func (c *catalogue) describeSettings() [5]string {
	custom := "Events with custom IDs stay on sale when they are over."
	if c.settings.ClosesCustomWhenOver() {
		custom = "Sales of events with custom IDs close when they are over."
	}
	atEnd := "Sales do not close when an event ends."
	if c.settings.ClosesAtEnd() {
		atEnd = "Sales close when an event ends."
	}
	doors := "Doors do not work offline."
	if c.settings.AllowsOfflineDoors() {
		doors = "Doors work offline."
	}
	return [...]string{c.describeLimit(), c.describeClosing(), atEnd, doors, custom}
}

func (c *catalogue) describeLimit() string {
	if limit, limited := c.monthlyLimit(); limited {
		return fmt.Sprintf("The monthly limit is %d.", limit)
	}
	return "There is no monthly limit."
}

func (c *catalogue) describeClosing() string {
	if c.settings.ClosesWhenOver() {
		return "Sales end when an event is over."
	}
	return "Sales go on when an event is over."
}

// check checks the syntax of command, and that the cluster has the event types in it. Below level 3 it lets custom
// types pass, because such a command fails with UpgradeRequired instead.
func (m *Machine) check(command *dems.Command) dems.Code {
	if command.Op.IsInternal() {
		return m.checkInternal(command)
	}

	code := m.cities.Check(command)
	if code != dems.OK || command.Op == dems.AddType || !feature.Has(m.Level(), feature.Catalogue) {
		return code
	}

	isUnknown := func(key *dems.EventKey) bool {
		return key.Type == dems.OwnType && m.catalogue.find(typeOf(*key)) == nil
	}
	if isUnknown(&command.Event) || isUnknown(&command.OldEvent) || isUnknown(&command.To) {
		return dems.InvalidEventType
	}
	for _, wanted := range command.OrderItems() {
		if isUnknown(&wanted.Event) {
			return dems.InvalidEventType
		}
	}
	return dems.OK
}

// operateAddType adds an event type, or changes the label of one that exists. The plural of an existing type refers to
// that type and does not add another, so a name that was accepted once never changes its meaning.
func (m *Machine) operateAddType(command *dems.Command, result *dems.Result) dems.Code {
	id := typeOf(command.Event)
	view := m.catalogue.view()
	if known, exists := view.ParseType(id.name); exists {
		id = typeOf(known)
	}

	at, found := m.catalogue.search(id)
	switch {
	case !found && len(m.catalogue.types) >= dems.MaxTypes:
		return dems.TooManyTypes

	case !found:
		added := eventType{id: id, label: command.Label}
		m.changeCatalogue(func(c *catalogue) { c.types = slices.Insert(c.types, at, added) })

	case command.Label != "" && command.Label != m.catalogue.types[at].label:
		m.changeCatalogue(func(c *catalogue) { c.types[at].label = command.Label })
	}

	result.Outcome = dems.Updated
	if !found {
		result.Outcome = dems.Created
	}
	result.Type = id.kind
	result.TypeName = id.name
	result.Label = m.catalogue.types[at].label
	return dems.OK
}
