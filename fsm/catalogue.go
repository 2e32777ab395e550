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

// catalogue is the types, the zones and the settings. Below level 3 it has the three types and the default
// settings, and only the versions of those types are stored and hashed.
type catalogue struct {
	version  uint64          // index of the last entry that changed it; 0 below level 3
	types    []eventType     // the three, then the own ones by name
	zones    []dems.CityZone // by city; shared with snapshots, so never changed in place
	settings dems.Settings
	offsets  []cluster.ZoneOffsets // of the zones that closeAtEnd has needed; likewise never changed in place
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
	name string // of an own type
}

func typeOf(key dems.EventKey) typeID { return typeID{key.Type, key.TypeName} }

// key returns the key that has the type and no ID.
func (t typeID) key() dems.EventKey { return dems.EventKey{Type: t.kind, TypeName: t.name} }

func (t typeID) isOwn() bool { return t.kind == dems.OwnType }

func (t typeID) compare(other typeID) int {
	return cmp.Or(cmp.Compare(t.kind, other.kind), cmp.Compare(t.name, other.name))
}

// searchType is a binary search in a list that begins with the three types.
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

// versionHash is zero for the three types, whose versions are in the head.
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

// changeCatalogue lets a function change the catalogue.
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

// beginCatalogue prepares the state for level 3.
func (m *Machine) beginCatalogue() {
	m.customers.forgottenAt = make([]uint64, forgottenGroups)
	for _, named := range m.cities {
		m.beginZone(named.City)
	}
	m.changeCatalogue(func(*catalogue) {}) // gives it a version, even if no city has a zone
}

// beginZone gives a city the zone with which it begins. Only the default cities have one.
func (m *Machine) beginZone(city dems.City) {
	if dems.DefaultCities().Has(city) {
		m.setZone(city, dems.DefaultZone)
	}
}

// setZone reports whether the city had another zone, or none.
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

// putZone gives a city a zone. With a name, it first adds or renames the city.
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

	m.setTopology(m.topology) // front ends wait for its index to read their own change
	if done != "" {
		return fmt.Sprintf("%s Its time zone is %s.", done, zone), ""
	}
	return fmt.Sprintf("The time zone of %s is %s.", city.City, zone), ""
}

// putSettings takes no seat away and gives none: whoever the limit has barred is on no waiting list, and lists that
// were paused wait for the next confirmed time.
func (m *Machine) putSettings(change *cluster.Change) (done string) {
	former := &m.catalogue
	next := catalogue{settings: change.Settings}
	next.settings.CloseWhenOver = cmp.Or(next.settings.CloseWhenOver, former.settings.CloseWhenOver)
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
	m.setTopology(m.topology) // as for a zone
	return done[1:]
}

// describeSettings returns a sentence for each setting.
func (c *catalogue) describeSettings() [4]string {
	atEnd := "Sales do not close when an event ends."
	if c.settings.ClosesAtEnd() {
		atEnd = "Sales close when an event ends."
	}
	doors := "Doors do not work offline."
	if c.settings.AllowsOfflineDoors() {
		doors = "Doors work offline."
	}
	return [...]string{c.describeLimit(), c.describeClosing(), atEnd, doors}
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

// check returns the refusal of a command for its syntax, or OK. That includes types that the cluster
// does not have. Below level 3, an own type is refused for the level instead.
func (m *Machine) check(command *dems.Command) dems.Code {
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

// operateAddType adds a type, or labels one that exists. The plural of a type that exists means that type,
// so a name that has been read once is always read alike.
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
	result.Type, result.TypeName, result.Label = id.kind, id.name, m.catalogue.types[at].label
	return dems.OK
}
