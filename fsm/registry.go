package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"dems/cluster"

	"github.com/zeebo/xxh3"
)

// registry is the addresses of nodes and front ends.
type registry struct {
	version   uint64         // index of its last change
	nodes     []registration // by ID
	frontEnds []registration // by ID
}

type registration struct {
	cluster.Registration
	index uint64 // of its entry
}

// Registry returns the registered nodes and front ends, each in the order of their IDs, and the
// cities. It leaves out the sessions of front ends, which are secret.
func (m *Machine) Registry() cluster.Registry {
	registry := cluster.Registry{
		Cities:    m.cities,
		Nodes:     registrations(m.registry.nodes),
		FrontEnds: registrations(m.registry.frontEnds),
	}
	for i := range registry.Nodes {
		node := &registry.Nodes[i]
		node.Address = cmp.Or(m.topology.Site(cluster.NodeID(node.ID)).Address, node.Address)
	}
	return registry
}

func registrations(list []registration) []cluster.Registration {
	plain := make([]cluster.Registration, len(list))
	for i := range list {
		plain[i] = list[i].Registration
		plain[i].Session = 0
	}
	return plain
}

// register registers a node or a front end, replaces its earlier registration, and opens the
// session of a front end. It returns why the entry was rejected, or "".
func (m *Machine) register(kind cluster.EntryKind, r *cluster.Registration) string {
	if kind == cluster.RegisterNodeEntry {
		if m.topology.HasID() && m.cluster.status(cluster.NodeID(r.ID)) == nil {
			return fmt.Sprintf("%s is no node of the cluster", r.ID)
		}
		// A node that replays the log from the beginning starts with the cities that it registers here. With others
		// than the cluster started with, it would compute a different state.
		if ours := cmp.Or(m.topology.FirstCities, m.cities.String()); r.Cities != ours {
			return fmt.Sprintf("the cities of %s are %q, those of the cluster %q", r.ID, r.Cities, ours)
		}
		if newest := m.newestIncarnation(r.ID); r.Incarnation < newest {
			return fmt.Sprintf("%s is incarnation %d and cannot register as %d", r.ID, newest, r.Incarnation)
		}
		m.putRegistration(&m.registry.nodes, nodeSeed, r)
		return ""
	}
	if s := m.sessions.find(r.Session); s != nil && s.frontEnd != r.ID {
		return fmt.Sprintf("the session of %s belongs to %s; choose another one", r.ID, s.frontEnd)
	}
	m.putRegistration(&m.registry.frontEnds, frontEndSeed, r)
	m.openSession(r.Session, r.ID)
	return ""
}

func (m *Machine) newestIncarnation(id string) uint64 {
	newest := uint64(0)
	if s := m.cluster.status(cluster.NodeID(id)); s != nil {
		newest = s.Incarnation
	}
	if at, found := searchRegistration(m.registry.nodes, id); found {
		newest = max(newest, m.registry.nodes[at].Incarnation)
	}
	return newest
}

// putRegistration adds a registration to the list or replaces the earlier one with its ID. If there
// are too many, it first removes the oldest.
func (m *Machine) putRegistration(list *[]registration, seed uint64, r *cluster.Registration) {
	m.registry.version = m.index
	added := registration{*r, m.index}
	at, found := searchRegistration(*list, r.ID)
	if !found && len(*list) >= m.limits.registrations {
		oldest := 0
		for i := range *list {
			if (*list)[i].index < (*list)[oldest].index {
				oldest = i
			}
		}
		m.common.remove((*list)[oldest].hash(seed))
		*list = slices.Delete(*list, oldest, oldest+1)
		at, _ = searchRegistration(*list, r.ID)
	}
	if found {
		m.common.remove((*list)[at].hash(seed))
		(*list)[at] = added
	} else {
		*list = slices.Insert(*list, at, added)
	}
	m.common.add(added.hash(seed))
}

func searchRegistration(list []registration, id string) (int, bool) {
	return search(list, id, func(r registration) string { return r.ID })
}

func (r *registration) hash(seed uint64) hash {
	return hashOf(seed, xxh3.HashSeed(cluster.Append(nil, &r.Registration, cluster.RegistrationFields), seed), r.index)
}

func (r *registry) recompute() sum {
	total := sumOf(r.nodes, func(r *registration) hash { return r.hash(nodeSeed) })
	total.addSum(sumOf(r.frontEnds, func(r *registration) hash { return r.hash(frontEndSeed) }))
	return total
}
