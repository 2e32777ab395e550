package fakecluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"dems"
	"dems/cluster"
)

// down is the node that does not answer. Once it is removed it does not come back.
const down cluster.NodeID = "n3"

// configureLocked applies a configuration.
func (c *Cluster) configureLocked(members []cluster.Member) error {
	now := start.Add(time.Duration(c.incidents) * time.Second)
	_, err := c.machine.ApplyConfiguration(c.machine.Index()+1, now, members)
	return err
}

// nowLocked returns the time of the next incident.
func (c *Cluster) nowLocked() time.Time {
	c.incidents++
	return start.Add(time.Duration(c.incidents-1) * time.Second)
}

// Report adds an incident of a kind that front ends and nodes report, and sets its time.
func (c *Cluster) Report(incident cluster.Incident) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	incident.Time = c.nowLocked()
	for _, member := range c.machine.Members() {
		if member.ID == incident.Node {
			incident.Incarnation = member.Incarnation // 0 if the report names no node
		}
	}
	_, err := c.applyLocked(cluster.Entry{Kind: cluster.IncidentEntry, Incident: incident})
	return err
}

func (c *Cluster) Incidents(_ context.Context, from uint64) ([]cluster.Incident, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.machine.Incidents(from), c.failureLocked()
}

// Replace implements rest.Cluster. Every later Status advances the replacement by one step.
func (c *Cluster) Replace(_ context.Context, id cluster.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.failureLocked()
	if err == nil {
		err = c.replaceLocked(id, "fe1", "asked for by an operator", false)
	}
	if _, coded := errors.AsType[*dems.Error](err); err != nil && !coded {
		err = dems.Errorf(dems.Unavailable, "Node %s cannot be replaced now: %v.", id, err)
	}
	return err
}

// Revocations implements rest.Cluster.
func (c *Cluster) Revocations(context.Context) ([]cluster.Revocation, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.machine.Revocations(), c.failureLocked()
}

// Revoke implements rest.Cluster.
func (c *Cluster) Revoke(_ context.Context, revocation cluster.Revocation) (sequence uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err = c.failureLocked()
	if err == nil {
		_, err = c.applyLocked(cluster.Entry{Kind: cluster.RevocationEntry, Revocation: revocation})
	}
	return c.machine.Index(), err
}

// Convict convicts a node, as the other nodes would.
func (c *Cluster) Convict(id cluster.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.replaceLocked(id, "n1", "Its state differs.", true)
}

// replaceLocked proposes a replacement.
func (c *Cluster) replaceLocked(id cluster.NodeID, by, cause string, automatic bool) error {
	member, err := c.memberStatusLocked(id)
	if err != nil {
		return err
	}
	_, err = c.applyLocked(cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
		Node: id, Incarnation: member.Incarnation, By: by, Cause: cause, Automatic: automatic, Time: c.nowLocked(),
	}})
	return err
}

// memberStatusLocked returns the status of a node.
func (c *Cluster) memberStatusLocked(id cluster.NodeID) (cluster.MemberStatus, error) {
	for _, member := range c.machine.MemberStatuses() {
		if member.Node == id {
			return member, nil
		}
	}
	return cluster.MemberStatus{}, dems.Errorf(dems.NotFound, "There is no node %s.", id)
}

// Observe implements rest.Cluster. The status shows what any of the front ends observes, as problems of the whole cluster.
func (c *Cluster) Observe(observer func(canWrite bool) []cluster.Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.observers = append(c.observers, observer)
}

// Status implements rest.Cluster. Each call advances every replacement and change by one step.
func (c *Cluster) Status(context.Context) cluster.Status {
	c.mu.Lock()
	observers := c.observers
	c.mu.Unlock()

	status := c.statusOfNodes()
	for _, observer := range observers {
		status.Problems = cluster.NewProblems(append(status.Problems.All(), observer(true)...)...)
	}
	return status
}

func (c *Cluster) statusOfNodes() cluster.Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	members := c.machine.Members()
	status := cluster.Status{Leader: c.leader, Term: 7}
	for _, member := range c.machine.MemberStatuses() {
		view := cluster.NodeView{ID: member.Node, Incarnation: member.Incarnation, Suffrage: cluster.None}
		if at := slices.IndexFunc(members, func(m cluster.Member) bool { return m.ID == member.Node }); at >= 0 {
			view.Suffrage = members[at].Suffrage
		}
		if member.Node == down {
			view.State, view.Strikes = cluster.Down, 1
			view.Problems = cluster.NewProblems(
				cluster.Problemf(cluster.Unreachable, "It does not respond to this front end."))
		} else {
			view.State = cluster.StateOf(true, member.Condition, 0)
			view.Applied, view.Digest = c.machine.Index(), c.machine.Digest()
		}
		status.Nodes = append(status.Nodes, view)
	}
	c.showTopologyLocked(&status)

	for _, member := range c.machine.MemberStatuses() {
		if next := c.stepLocked(member, members); next != nil {
			if err := c.configureLocked(next); err != nil {
				panic(err) // the state machine refuses no step of a replacement
			}
			break
		}
	}
	c.advanceChangesLocked()
	return status
}

// stepLocked returns the configuration for the next step of a replacement, or nil.
func (c *Cluster) stepLocked(s cluster.MemberStatus, members []cluster.Member) []cluster.Member {
	others := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return m.ID == s.Node })
	back := cluster.Member{ID: s.Node, Incarnation: s.Incarnation, Suffrage: cluster.Nonvoter}
	switch {
	case s.Condition == cluster.Convicted:
		if c.leader == s.Node {
			c.leader = others[0].ID
		}
		delete(c.faults, s.Node)
		return others
	case s.Condition == cluster.Rejoining:
		back.Suffrage = cluster.Voter
	case s.Condition != cluster.Expelled || s.Node == down:
		return nil
	}
	return append(others, back)
}

func (c *Cluster) Inject(_ context.Context, id cluster.NodeID, fault cluster.Fault) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.failureLocked()
	if err == nil {
		_, err = c.memberStatusLocked(id)
	}
	switch {
	case err != nil:
		return err
	case id == down:
		return dems.Errorf(dems.Unavailable, "Node %s does not answer.", id)
	}
	c.faults[id] = fault
	return nil
}

func (c *Cluster) EndFaults(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.failureLocked()
	if err == nil {
		clear(c.faults)
	}
	return err
}

// Faults returns the faults that nodes have now.
func (c *Cluster) Faults() map[cluster.NodeID]cluster.Fault {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.faults)
}
