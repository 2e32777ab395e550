package quorum

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// Sighting is what the leader finds at the address that a change names.
type Sighting struct {
	Status   cluster.NodeStatus // without an ID if no node answers
	Stranger string             // why a server at the address is none of this cluster, or ""
}

// CheckChange decides whether the leader orders an operator's change. The answer has a code if not.
func CheckChange(v *View, change *cluster.Change, found *Sighting) cluster.Changed {
	switch {
	case change.Kind == cluster.Raise:
		return v.checkRaise(cmp.Or(change.Level, cluster.MaxLevel))
	case !v.Topology.HasID(): // at level 1, nothing else can change
		return UpgradeRequiredFor(change.Kind)
	case isOfCatalogue(change.Kind) && !feature.Has(v.Topology.Level, feature.Catalogue):
		return UpgradeRequiredFor(change.Kind)
	case change.Kind == cluster.PutSettings && change.Needs() > v.Topology.Level:
		return cluster.Refusef(dems.UpgradeRequired,
			"This setting needs feature level %d, but the cluster is at a lower level. Run demsctl cluster "+
				"upgrade --yes.", change.Needs())
	case change.Kind == cluster.TrimHistory, change.Kind == cluster.PutSettings:
		return cluster.Changed{}
	case change.Kind == cluster.PutNode:
		return v.checkPutNode(change.Node, change.Address, found)
	case change.Kind == cluster.RemoveNode:
		return v.checkRemoveNode(change.Node)
	}

	cities, _ := dems.ParseCities(v.Topology.Cities) // the state machine wrote them
	isNew := !cities.Has(change.City.City)
	if isNew && change.City.Name == "" {
		return cluster.Refusef(dems.NotFound, "There is no city %s. To add it, specify its name.", change.City.City)
	}
	if isNew && len(cities) >= dems.MaxCities {
		return unsafe("A cluster can have at most %d cities.", dems.MaxCities)
	}
	return cluster.Changed{Created: isNew}
}

func isOfCatalogue(kind cluster.ChangeKind) bool {
	return kind == cluster.PutZone || kind == cluster.PutSettings
}

// UpgradeRequired returns the answer to a change of nodes or cities at level 1.
func UpgradeRequired() cluster.Changed {
	return cluster.Refusef(dems.UpgradeRequired,
		"Changing nodes or cities needs feature level 2, but the cluster is at level 1. Run demsctl cluster "+
			"upgrade --yes.")
}

// UpgradeRequiredFor returns the answer to a kind of change that the cluster's level does not have.
func UpgradeRequiredFor(kind cluster.ChangeKind) cluster.Changed {
	if isOfCatalogue(kind) {
		return cluster.Refusef(dems.UpgradeRequired,
			"Changing time zones or settings needs feature level 3, but the cluster is at a lower level. Run demsctl "+
				"cluster upgrade --yes.")
	}
	if kind != cluster.TrimHistory {
		return UpgradeRequired()
	}
	return cluster.Refusef(dems.UpgradeRequired,
		"Trimming the history needs feature level 2, but the cluster is at level 1. Run demsctl cluster upgrade --yes.")
}

// UpgradeBlocked returns the answer to a raise to the highest level that some servers block, each with
// its reason.
func UpgradeBlocked(reasons ...string) cluster.Changed {
	return RaiseBlocked(cluster.MaxLevel, reasons...)
}

// RaiseBlocked is UpgradeBlocked for a raise to any level.
func RaiseBlocked(to cluster.Level, reasons ...string) cluster.Changed {
	return cluster.Refusef(dems.UpgradeBlocked,
		"The feature level cannot be raised to %d: %s. Every node and front end must run a version that supports it.",
		to, strings.Join(reasons, "; "))
}

// LevelNeverFalls returns the answer to a raise to a lower level than the cluster has.
func LevelNeverFalls(present, to cluster.Level) cluster.Changed {
	return cluster.Refusef(dems.UpgradeBlocked, "The cluster is at level %d and cannot be downgraded to level %d.",
		present, to)
}

func unsafe(format string, arguments ...any) cluster.Changed {
	return cluster.Refusef(dems.UnsafeChange, format, arguments...)
}

// checkRaise requires every node, and every front end that is connected to one, to report now that it supports the
// level to. The registry is no evidence, because a server may have been downgraded since it registered.
//
// A raise can skip levels. To clients, it makes no difference whether the cluster went through the levels in between.
func (v *View) checkRaise(to cluster.Level) cluster.Changed {
	if to < v.Topology.Level {
		return LevelNeverFalls(v.Topology.Level, to)
	}
	if v.HasLevel(to) {
		return cluster.Changed{}
	}

	var reasons, frontEnds []string
	for _, id := range v.Nodes() {
		status := v.statusOf(id)
		_, isAmongStatuses := v.Statuses[id]
		answers := isAmongStatuses || id == v.Self

		isMember := v.member(id).ID != ""
		switch {
		case answers && status.MaxLevel < to:
			reasons = append(reasons, fmt.Sprintf("node %s runs version %.64q", id, status.Version))
		case isMember && !answers:
			reasons = append(reasons, fmt.Sprintf("node %s does not respond", id))
		case isMember && status.Fresh:
			reasons = append(reasons, fmt.Sprintf("node %s has an empty data directory", id))
		}

		frontEnds = append(frontEnds, status.Outdated...)
		for _, frontEnd := range status.Older {
			if frontEnd.Level < to {
				frontEnds = append(frontEnds, frontEnd.Name)
			}
		}
	}

	slices.Sort(frontEnds)
	for _, name := range slices.Compact(frontEnds) {
		reasons = append(reasons, fmt.Sprintf("front end %s runs an older version", name))
	}
	if len(reasons) > 0 {
		return RaiseBlocked(to, reasons...)
	}
	return cluster.Changed{}
}

// HasLevel reports whether a raise to a level would change nothing.
func (r *Roster) HasLevel(level cluster.Level) bool {
	lacksID := feature.Has(level, feature.Topology) && !r.Topology.HasID()
	return level <= max(r.Topology.Level, cluster.Level1) && !lacksID
}

func (v *View) checkPutNode(id cluster.NodeID, address string, found *Sighting) cluster.Changed {
	site := v.Topology.Site(id)
	if site.Phase == cluster.Removed {
		return unsafe("The ID %s is taken: that node was permanently removed. Give the new node another ID.", id)
	}
	if site.Phase == cluster.Leaving && v.whyCannotLeave(id) == "" { // the leader may be taking it out now
		return unsafe("Node %s is being removed. Its removal can be cancelled only while it is waiting to proceed.", id)
	}
	if site.Address == address {
		return cluster.Changed{}
	}
	if reason := v.checkAddress(id, address, found); reason != "" {
		return unsafe("Node %s cannot have the address %s: %s.", id, address, reason)
	}

	if site.Phase != "" {
		// A node that does not answer is lost to the cluster anyway, and a move may end that.
		_, answers := v.Statuses[id]
		if (answers || id == v.Self) && found.Status.Topology.Cluster != v.Topology.Cluster {
			return unsafe("The ID %s is taken by the node that is running at %s. To move that node, stop it and start "+
				"it with its data directory at %s. To add a node, give it another ID.", id, site.Address, address)
		}
		return cluster.Changed{}
	}

	if reason := v.otherChangeUnderWay(id); reason != "" {
		return unsafe("Node %s cannot be added now: %s.", id, reason)
	}
	if len(v.Topology.Nodes(cluster.Joined)) >= cluster.MaxNodes {
		return unsafe("A cluster can have at most %d nodes.", cluster.MaxNodes)
	}
	return cluster.Changed{Created: true} // it votes only once that is safe
}

// checkAddress returns why a node cannot have an address, or "". Nobody has to answer there yet.
func (v *View) checkAddress(id cluster.NodeID, address string, found *Sighting) string {
	status := &found.Status
	isEmpty := status.Fresh && status.Incarnation == 1 && status.Backup == cluster.BackupID{}
	hasForeignData := status.ID != "" && status.Topology.Cluster != v.Topology.Cluster && !isEmpty
	isMember := v.member(id).ID != ""
	switch {
	case found.Stranger != "":
		return found.Stranger
	case status.ID != "" && status.ID != id:
		return fmt.Sprintf("node %s is running there", status.ID)
	case hasForeignData && !isMember:
		return "the node there holds data of another cluster; start it with an empty data directory"
	}

	for _, site := range v.Topology.Sites {
		if site.Address == address && status.ID == "" {
			return fmt.Sprintf("it is the address of %s", site.Node)
		}
	}
	return ""
}

func (v *View) checkRemoveNode(id cluster.NodeID) cluster.Changed {
	phase := v.Topology.Site(id).Phase
	switch {
	case phase == "":
		return cluster.Refusef(dems.NotFound, "There is no node %s. GET /v1/cluster lists the nodes.", id)
	case phase == cluster.Leaving || !VotersOf(v.Members).Has(id):
		return cluster.Changed{}
	case len(v.votersBesides(id)) == 0:
		return unsafe("Node %s is the last node and cannot be removed. Add another node first.", id)
	}

	for _, reason := range []string{v.otherChangeUnderWay(id), v.whyCannotLeave(id)} {
		if reason != "" {
			return unsafe("Node %s cannot be removed now: %s.", id, reason)
		}
	}
	return cluster.Changed{}
}

// otherChangeUnderWay returns the change or replacement of another node that is under way, or "".
func (v *View) otherChangeUnderWay(besides cluster.NodeID) string {
	for _, id := range v.Changing() {
		switch {
		case id == besides:
		case v.Topology.Site(id).Phase == cluster.Joining:
			return fmt.Sprintf("%s is being added; wait until it is a voting member, or remove it", id)
		default:
			return fmt.Sprintf("%s is being removed; wait until it is gone", id)
		}
	}

	for _, status := range v.inReplacementOrder(cluster.Convicted, cluster.Expelled, cluster.Rejoining) {
		// A node that was only found wrong does not count: its replacement may have to wait for this very change.
		isUnderWay := status.Condition != cluster.Convicted || status.ByHand
		if isUnderWay && status.Node != besides {
			return fmt.Sprintf("%s is being replaced; wait until it is back, or remove it", status.Node)
		}
	}
	return ""
}
