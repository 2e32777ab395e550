package fsm

import (
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/ending"
	"dems/internal/feature"
)

// Level returns the level at which the next entry is applied.
func (s *state) Level() cluster.Level { return max(s.topology.Level, cluster.Level1) }

// Topology returns the topology, the zero one at level 1. The caller must not change its sites.
func (s *state) Topology() cluster.Topology { return s.topology }

// FoundingLevel returns the feature level at which a new or restored cluster starts, once all its initial nodes have
// registered. That is the lowest level that any of them asks for, but at least the state's own. It returns 0 if the
// cluster has started already, or stays at level 1.
func (s *state) FoundingLevel() cluster.Level {
	// A cluster at level 1 has no ID, so only a registered front end shows that it has started.
	if s.topology.HasID() || len(s.registry.frontEnds) > 0 || len(s.registry.nodes) == 0 {
		return 0
	}

	level := cluster.MaxLevel
	for i := range s.registry.nodes {
		level = min(level, s.registry.nodes[i].FoundingLevel())
	}
	level = max(level, s.Level())
	if !feature.Has(level, feature.Topology) {
		return 0
	}
	return level
}

// topologySum returns the topology's share of the digest. At level 1 it has none.
func (s *state) topologySum() (total sum) {
	if s.topology.Level != 0 {
		total.add(hashFields(topologySeed, &s.topology, cluster.TopologyFields))
	}
	return total
}

// setTopology replaces the topology, and gives it the current index. The registry gets a new version too, because it
// shows the topology's cities and addresses.
func (m *Machine) setTopology(next cluster.Topology) {
	next.Index, next.Cities = m.index, m.cities.String()

	m.common.removeSum(m.topologySum())
	m.topology = next
	m.common.addSum(m.topologySum())
	m.registry.version = m.index
}

// applyChange changes the topology or the catalogue, or trims the history. It returns why the entry was
// rejected, or "". The leader has checked that the change is safe; these checks keep the state consistent
// whatever it proposes.
func (m *Machine) applyChange(change *cluster.Change, applied *Applied) string {
	if change.Kind != cluster.Raise && !m.topology.HasID() {
		return "the cluster has not begun level 2"
	}

	needsCatalogue := change.Kind == cluster.PutZone || change.Kind == cluster.PutSettings
	if needsCatalogue && !feature.Has(m.Level(), feature.Catalogue) {
		return "the cluster has not begun level 3"
	}

	needsLaterLevel := change.Kind == cluster.PutSettings || change.Kind == cluster.PutOffsets || change.Kind == cluster.AcceptLoss
	if needsLaterLevel && change.Needs() > m.Level() {
		return fmt.Sprintf("the cluster has not begun level %d", change.Needs())
	}

	var done, refused string
	switch change.Kind {
	case cluster.Raise:
		done, refused = m.raise(change)
		if refused == "" {
			m.completeCodeKey(change)
			m.ensureGuestSecret()
		}
	case cluster.PutNode:
		done, refused = m.putNode(change.Node, change.Address)
	case cluster.RemoveNode:
		done, refused = m.removeNode(change.Node)
	case cluster.PutCity:
		done, refused = m.putCity(change.City)
	case cluster.TrimHistory:
		done = m.trimHistory(change.Before)
	case cluster.PutZone:
		done, refused = m.putZone(change.City, change.Zone)
	case cluster.PutSettings:
		done = m.putSettings(change)
	case cluster.PutOffsets:
		m.changeCatalogue(func(c *catalogue) { c.offsets = change.Offsets })
	case cluster.AcceptLoss:
		done = m.acceptLoss(change)
	}

	if done != "" && change.By != "" { // the raise that bootstraps a cluster has no By, and is no incident
		m.noteChange(applied, change.Time, change.Node, change.By, done)
	}
	return refused
}

func (m *Machine) noteChange(applied *Applied, at time.Time, node cluster.NodeID, by, detail string) {
	m.recordIncident(applied, cluster.Incident{
		Time: time.UnixMilli(at.UnixMilli()).UTC(), Kind: cluster.ChangeIncident, Node: node, By: by,
		Detail: detail[:min(len(detail), cluster.MaxEvidenceBytes)], // only addresses are long, and they are ASCII
	})
}

// raise raises the feature level, and gives the cluster its ID if it has none, as at level 1 or after a restore. As
// with the other changes, done is a sentence that says what it did, and refused says why it rejected the change. Both
// are "" if there was nothing to do.
func (m *Machine) raise(change *cluster.Change) (done, refused string) {
	if !feature.Has(change.Level, feature.Topology) || change.Cluster.IsZero() {
		return "", "a raise names level 2 and a cluster ID"
	}

	next, needsID := m.topology, !m.topology.HasID()
	if !needsID && change.Level <= m.Level() {
		return "", ""
	}
	if needsID {
		next, refused = m.firstTopology(change)
		if refused != "" {
			return "", refused
		}
	}

	// Only a restored cluster has a level above 1 before it has an ID.
	if needsID && feature.Has(m.Level(), feature.SkippedNumbers) {
		m.skipTicketNumbers(change)
	}

	next.Level = max(change.Level, m.Level()) // a restored cluster keeps at least the level of its backup
	m.beginFeatures(m.Level(), next.Level, change)
	if needsID {
		m.dropLacking(change)
	}

	m.setTopology(next)
	return fmt.Sprintf("The level is raised to %d.", next.Level), ""
}

// firstTopology returns the ID and the sites that a raise gives a cluster, or why it cannot.
func (m *Machine) firstTopology(change *cluster.Change) (first cluster.Topology, refused string) {
	given := cluster.Topology{Sites: change.Sites}
	first = cluster.Topology{Cluster: change.Cluster, FirstCities: m.cities.String()}
	for _, id := range m.knownNodes() {
		address := given.Site(id).Address
		if address == "" {
			return first, fmt.Sprintf("the leader knows no address of %s", id)
		}
		first.Sites = append(first.Sites, cluster.Site{Node: id, Phase: cluster.Joined, Address: address, First: address})
	}
	return first, ""
}

// beginFeatures prepares the state for the features that a raise brings, in the order of their levels.
// The others need no preparation.
func (m *Machine) beginFeatures(from, to cluster.Level, raise *cluster.Change) {
	if feature.Begins(from, to, feature.History) {
		m.beginHistory()
	}
	if feature.Begins(from, to, feature.BoxOffice) {
		m.beginRevisions()
	}
	if feature.Begins(from, to, feature.Catalogue) {
		m.beginCatalogue()
	}
	if feature.Begins(from, to, feature.Orders) {
		m.awaitCodeKey(1) // from ticket number 1, so existing tickets get codes, too
	}
	if feature.Begins(from, to, feature.Tickets) {
		m.beginTickets(raise)
	}
	if feature.Begins(from, to, feature.Ushering) || feature.Begins(from, to, feature.SplitParties) {
		m.touchCodes()
	}
	if feature.Begins(from, to, feature.Seasons) {
		m.beginSeasons()
	}
	if feature.Begins(from, to, feature.ShowEnds) {
		m.changeCatalogue(func(c *catalogue) { c.settings.CloseAtEnd = new(false) })
	}
	if feature.Begins(from, to, feature.OfflineDoors) {
		m.changeCatalogue(func(c *catalogue) { c.settings.OfflineDoors = new(false) })
	}
	if feature.Begins(from, to, feature.OneEnd) {
		m.switchEndRule(ending.RuleAt(to))
	}
	if feature.Begins(from, to, feature.CustomClosing) {
		m.changeCatalogue(func(c *catalogue) { c.settings.CloseCustomWhenOver = new(true) })
	}
}

// dropLacking makes a restored cluster forget the parts of its history that were missing from its backup.
func (m *Machine) dropLacking(change *cluster.Change) {
	m.dropSegments(change.KeepFrom)
	for _, city := range change.LostLogs {
		m.dropLevel1Records(city)
	}
}

func (m *Machine) putCity(city dems.NamedCity) (done, refused string) {
	at, found := search(m.cities, city.City.String(), func(c dems.NamedCity) string { return c.City.String() })
	cities := slices.Clone(m.cities) // snapshots and pictures share the list
	if found {
		cities[at] = city
	} else {
		cities = slices.Insert(cities, at, city)
	}

	// Snapshots store the cities as text, so the new list must come out of parsing unchanged.
	parsed, err := dems.ParseCities(cities.String())
	if err != nil || !slices.Equal(parsed, cities) {
		return "", fmt.Sprintf("the city is malformed, or there are %d cities already", dems.MaxCities)
	}
	if slices.Equal(cities, m.cities) {
		return "", ""
	}

	m.cities = cities
	m.setTopology(m.topology)
	if found {
		return fmt.Sprintf("City %s is renamed to %s.", city.City, city.Name), ""
	}

	m.states = slices.Insert(m.states, at, m.newCity(city.City))
	m.history.Open.Cities = slices.Insert(m.history.Open.Cities, at, cluster.CityRecords{City: city.City})
	m.history.Version = m.index
	if feature.Has(m.Level(), feature.Catalogue) {
		m.beginZone(city.City)
	}
	return fmt.Sprintf("City %s is added as %s.", city.City, city.Name), ""
}

// checkTopology checks the topology against the cities and the members.
func (m *Machine) checkTopology() error {
	t := &m.topology
	if t.Level == 0 {
		return nil
	}
	isKnown := feature.Has(t.Level, feature.Topology) && t.Level <= cluster.MaxLevel
	if !isKnown || t.Index == 0 || t.Index > m.index || t.Cities != m.cities.String() {
		return broken("an impossible topology of level %d at index %d", t.Level, t.Index)
	}

	for i, site := range t.Sites {
		if i > 0 && t.Sites[i-1].Node >= site.Node {
			return broken("the site of %s is out of order", site.Node)
		}
	}
	for _, id := range m.knownNodes() {
		phase := t.Site(id).Phase
		if t.HasID() && (phase == "" || phase == cluster.Removed) {
			return broken("%s has a status and is no node of the cluster", id)
		}
	}
	return nil
}

// beginRevisions gives every event revision 1. That changes what reads return, so it touches the events.
func (m *Machine) beginRevisions() {
	for state, e := range m.allEvents() {
		e = m.openEvent(state, e)
		e.revision, m.lastRevision = 1, 1
		m.closeEvent(state, e)
	}
}
