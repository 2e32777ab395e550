package fakecluster

import (
	"cmp"
	"context"
	"slices"

	"dems"
	"dems/cluster"
)

// Change implements rest.Cluster. It does not judge whether a change is safe; Fail refuses one.
// Every later Status advances an addition or a removal by one step.
func (c *Cluster) Change(_ context.Context, change cluster.Change) (cluster.Changed, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return cluster.Changed{}, err
	}

	topology := c.machine.Topology()
	isNewNode := change.Node != "" && topology.Site(change.Node).Phase == ""
	isNewCity := change.City.Name != "" && !c.machine.Cities().Has(change.City.City)
	switch {
	case change.Kind != cluster.Raise && c.machine.Level() < change.Needs():
		return cluster.Changed{}, &dems.Error{Code: dems.UpgradeRequired}
	case change.Kind == cluster.RemoveNode && isNewNode:
		return cluster.Changed{}, dems.Errorf(dems.NotFound, "There is no node %s.", change.Node)
	}

	if change.Kind == cluster.Raise {
		change.Level = cmp.Or(change.Level, cluster.MaxLevel)
		switch present := c.machine.Level(); {
		case change.Level < present || change.Level > cluster.MaxLevel:
			return cluster.Changed{}, dems.Errorf(dems.UpgradeBlocked, "Level %d cannot follow %d.", change.Level, present)
		case change.Level == present:
			return cluster.Changed{Index: topology.Index}, nil
		}
	}

	change.By = "fe1"
	change.Time = c.nowLocked()
	change.Cluster = cluster.ID{0xc1}
	for _, node := range c.machine.Registry().Nodes {
		site := cluster.Site{Node: cluster.NodeID(node.ID), Phase: cluster.Joined, Address: node.Address}
		change.Sites = append(change.Sites, site)
	}
	if _, err := c.applyLocked(cluster.Entry{Kind: cluster.ChangeEntry, Change: change}); err != nil {
		return cluster.Changed{}, dems.Errorf(dems.UnsafeChange, "The nodes rejected the change: %v.", err)
	}
	return cluster.Changed{Index: c.machine.Index(), Created: isNewNode || isNewCity}, nil
}

// FreshCities implements rest.Cluster.
func (c *Cluster) FreshCities(ctx context.Context) (dems.Cities, error) {
	cities, _ := c.Cities(ctx)
	return cities, nil
}

// Catalogue implements rest.Cluster. Front ends also call it on their own, so Fail does not apply to it.
func (c *Cluster) Catalogue(context.Context) (dems.Catalogue, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cluster.DecodeCatalogue(c.machine.Query(&cluster.Query{Kind: cluster.CatalogueQuery}).Result)
}

// SetProblems sets the problems that Status shows of a node. While it has any, it neither joins nor leaves.
func (c *Cluster) SetProblems(id cluster.NodeID, problems ...cluster.Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problems[id] = problems
}

// showTopologyLocked adds the level, the phases and the nodes that are awaited to a status.
func (c *Cluster) showTopologyLocked(status *cluster.Status) {
	topology := c.machine.Topology()
	status.Level, status.ID = c.machine.Level(), topology.Cluster

	for _, id := range topology.Nodes(cluster.Joining) {
		if _, err := c.memberStatusLocked(id); err != nil {
			status.Nodes = append(status.Nodes, cluster.NodeView{ID: id, State: cluster.Down, Suffrage: cluster.None})
		}
	}

	for i := range status.Nodes {
		node := &status.Nodes[i]
		site := topology.Site(node.ID)
		node.MaxLevel = cluster.MaxLevel
		node.Phase = site.Phase
		node.Address = site.Address
		if problems := c.problems[node.ID]; problems != nil {
			node.Problems = cluster.NewProblems(problems...)
		}
	}
}

// advanceChangesLocked makes the next step of every addition and removal.
func (c *Cluster) advanceChangesLocked() {
	topology := c.machine.Topology()
	for _, id := range topology.Nodes(cluster.Joining, cluster.Leaving) {
		members := slices.Clone(c.machine.Members())
		at := slices.IndexFunc(members, func(m cluster.Member) bool { return m.ID == id })

		switch {
		case c.problems[id] != nil:
			continue
		case topology.Site(id).Phase == cluster.Leaving:
			members = slices.Delete(members, at, at+1)
			if c.leader == id {
				c.leader = members[0].ID
			}
		case at < 0:
			members = append(members, cluster.Member{ID: id, Incarnation: 1, Suffrage: cluster.Nonvoter})
		default:
			members[at].Suffrage = cluster.Voter
		}

		if err := c.configureLocked(members); err != nil {
			panic(err) // the state machine refuses no step of a change
		}
	}
}
