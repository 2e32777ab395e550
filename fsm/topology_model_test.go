package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"dems/cluster"
)

// topologyModel is a second implementation of the rules for raising the level and for changing nodes and cities, with
// which TestTopologyAgainstModel compares the machine. It builds on clusterModel, and shares no code with the machine.
type topologyModel struct {
	*clusterModel
	raised      bool
	level       cluster.Level // 0 until it is raised
	id          cluster.ID
	sites       map[cluster.NodeID]cluster.Site
	cities      map[string]string // names by three-letter code
	firstCities string            // the cities at the time when the cluster got its ID
}

func newTopologyModel(statuses *clusterModel) *topologyModel {
	return &topologyModel{
		clusterModel: statuses, sites: map[cluster.NodeID]cluster.Site{},
		cities: map[string]string{"MTL": "Montreal", "OTW": "Ottawa", "TOR": "Toronto"},
	}
}

// begun reports whether a raise has given the cluster its ID. A restored cluster keeps its level, but has no ID at
// first.
func (m *topologyModel) begun() bool { return m.id != cluster.ID{} }

func (m *topologyModel) citiesText() string {
	var parts []string
	for _, city := range slices.Sorted(maps.Keys(m.cities)) {
		parts = append(parts, fmt.Sprintf("%s=%s", city, m.cities[city]))
	}
	return strings.Join(parts, ",")
}

// topology returns the topology without its index.
func (m *topologyModel) topology() cluster.Topology {
	if !m.raised {
		return cluster.Topology{}
	}

	t := cluster.Topology{Level: m.level, Cluster: m.id, Cities: m.citiesText(), FirstCities: m.firstCities}
	for _, id := range sortedNodes(m.sites) {
		t.Sites = append(t.Sites, m.sites[id])
	}
	return t
}

// apply applies change, and reports whether it is accepted.
func (m *topologyModel) apply(change cluster.Change) bool {
	switch {
	case change.Kind == cluster.Raise:
		return m.raise(change)
	case !m.begun():
		return false
	case change.Kind == cluster.PutNode:
		return m.put(change.Node, change.Address)
	case change.Kind == cluster.RemoveNode:
		return m.beginRemoval(change.Node)
	}

	// What remains is PutCity. These checks cover the invalid names that nextChange generates.
	name := change.City.Name
	if name == "" || strings.ContainsAny(name, ",\n") || strings.HasSuffix(name, " ") {
		return false
	}
	m.cities[string(change.City.City[:])] = name
	return true
}

func (m *topologyModel) raise(change cluster.Change) bool {
	if change.Level < 2 || change.Cluster == (cluster.ID{}) {
		return false
	}
	if m.begun() {
		m.level = max(m.level, change.Level)
		return true
	}

	sites := map[cluster.NodeID]cluster.Site{}
	for _, given := range change.Sites {
		if m.nodes[given.Node] != nil {
			sites[given.Node] = cluster.Site{Node: given.Node, Phase: "joined", Address: given.Address, First: given.Address}
		}
	}
	if len(sites) < len(m.nodes) { // the raise must list every known node
		return false
	}

	m.raised = true
	m.id = change.Cluster
	m.sites = sites
	m.firstCities = m.citiesText()
	m.level = max(m.level, change.Level)
	return true
}

// put adds a node or changes its address, which also cancels a removal in progress. It reports whether that is
// accepted.
func (m *topologyModel) put(id cluster.NodeID, address string) bool {
	site, known := m.sites[id]
	switch {
	case !known:
		site = cluster.Site{Node: id, Phase: "joining", First: address}
	case site.Phase == "removed":
		return false
	case site.Phase == "leaving" && m.members[id].Suffrage == "voter":
		site.Phase = "joined"
	case site.Phase == "leaving":
		site.Phase = "joining"
	}

	site.Address = address
	m.sites[id] = site
	return true
}

// beginRemoval starts to remove a node, and reports whether that is accepted. The last joined node can't be removed.
func (m *topologyModel) beginRemoval(id cluster.NodeID) bool {
	othersJoined := false
	for other, site := range m.sites {
		othersJoined = othersJoined || other != id && site.Phase == "joined"
	}

	_, isMember := m.members[id]
	switch phase := m.sites[id].Phase; {
	case phase == "joined" && !othersJoined:
		return false
	case isMember:
		m.setPhase(id, "leaving")
	case m.nodes[id] != nil:
		m.retire(id)
	case phase == "joining":
		delete(m.sites, id)
	}
	return true
}

func (m *topologyModel) setPhase(id cluster.NodeID, phase cluster.Phase) {
	site := m.sites[id]
	site.Node, site.Phase = id, phase
	m.sites[id] = site
}

// retire completes a removal. The site remains, so that its ID can't be used again.
func (m *topologyModel) retire(id cluster.NodeID) {
	delete(m.nodes, id)
	m.sites[id] = cluster.Site{Node: id, Phase: "removed"}
}

func (m *topologyModel) configure(members []cluster.Member) {
	m.clusterModel.configure(members)
	if !m.begun() {
		return
	}

	for id := range m.nodes {
		member, isMember := m.members[id]
		switch phase := m.sites[id].Phase; {
		case phase == "leaving" && !isMember:
			m.retire(id)
		case phase == "joining" && member.Suffrage == "voter":
			m.setPhase(id, "joined")
		case phase == "" || phase == "removed": // a member that no operator has added must leave
			m.setPhase(id, "leaving")
		}
	}
}

// startFromBackup keeps the level and the cities.
func (m *topologyModel) startFromBackup() {
	clear(m.members)
	clear(m.nodes)
	clear(m.sites)
	m.verdicts = nil
	m.id = cluster.ID{}
	m.firstCities = ""
}
