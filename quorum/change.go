package quorum

import (
	"cmp"
	"fmt"
	"unicode"

	"golang.org/x/text/unicode/rangetable"

	"dems"
	"dems/cluster"
)

// Sighting is the result of the leader's attempt to contact the address in a request to add or move a node.
type Sighting struct {
	Status   cluster.NodeStatus // without an ID if no node answers
	Stranger string             // why the server at the address does not belong to this cluster, or ""
}

// cityCharacters are those of Go 1.26. A node rejects a city's name with a character that its version of Go doesn't know, so
// with a newer one, nodes of different builds would disagree.
var cityCharacters = rangetable.Assigned("15.0.0")

// CheckChange decides whether the leader may propose change, an operator's request to change the cluster's feature
// level, nodes, cities or settings, to trim its history, or to accept a loss. If not, the result has an error code and an
// explanation. found is used only for cluster.PutNode.
func CheckChange(v *View, change *cluster.Change, found *Sighting) cluster.Changed {
	switch {
	case change.Kind == cluster.Raise:
		return v.checkRaise(cmp.Or(change.Level, cluster.MaxLevel))
	case change.Needs() > v.Topology.Level:
		return cluster.Refusef(dems.UpgradeRequired,
			"This change needs feature level %d, but the cluster is at a lower level. Run demsctl cluster "+
				"upgrade --yes.", change.Needs())
	case change.Kind == cluster.TrimHistory, change.Kind == cluster.PutSettings, change.Kind == cluster.AcceptLoss:
		return cluster.Changed{}
	case change.Kind == cluster.PutNode:
		return v.checkPutNode(change.Node, change.Address, found)
	case change.Kind == cluster.RemoveNode:
		return v.checkRemoveNode(change.Node)
	}

	// The remaining kinds, PutCity and PutZone, add or update a city.
	for _, r := range change.City.Name {
		if !unicode.Is(cityCharacters, r) {
			return cluster.Refusef(dems.MalformedRequest, "The city's name contains %U, which is newer than Unicode 15. Remove it.", r)
		}
	}

	// Parsing cannot fail, because the state machine has formatted the list.
	cities, _ := dems.ParseCities(v.Topology.Cities)
	isNew := !cities.Has(change.City.City)
	if isNew && change.City.Name == "" {
		return cluster.Refusef(dems.NotFound, "There is no city %s. To add it, specify its name.", change.City.City)
	}
	if isNew && len(cities) >= dems.MaxCities {
		return unsafe("A cluster can have at most %d cities.", dems.MaxCities)
	}
	return cluster.Changed{Created: isNew}
}

func unsafe(format string, arguments ...any) cluster.Changed {
	return cluster.Refusef(dems.UnsafeChange, format, arguments...)
}

// checkPutNode checks a request that the node id should have address. That adds the node if it is unknown. Otherwise it
// moves the node, or cancels its removal.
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
		// The node exists, so this is a move. If it still responds, the new address must lead to a node of this
		// cluster, or the move would disconnect a working node. If it doesn't respond, the move can do no harm.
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
	return cluster.Changed{Created: true} // planAddition checks the cluster's health before the node becomes a voter
}

// checkAddress returns why the node id cannot have address, or "" if it can. The node does not have to be running there
// yet.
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
	// A node with another cluster ID was rejected above as a stranger, so this one has no ID. A member is exempt: its
	// data only looks foreign if it has yet to apply the raise that assigned the ID.
	case hasForeignData && !isMember:
		return "the node there holds data of another cluster; start it with an empty data directory"
	}

	// Another node's address can be reused only if the node id already responds there. Otherwise that other node may
	// just be down.
	for _, site := range v.Topology.Sites {
		if site.Address == address && status.ID == "" {
			return fmt.Sprintf("it is the address of %s", site.Node)
		}
	}
	return ""
}

// checkRemoveNode checks a request to remove the node id permanently.
func (v *View) checkRemoveNode(id cluster.NodeID) cluster.Changed {
	phase := v.Topology.Site(id).Phase
	switch {
	case phase == "":
		return cluster.Refusef(dems.NotFound, "There is no node %s. GET /v1/cluster lists the nodes.", id)
	case phase == cluster.Leaving || !VotersOf(v.Members).Has(id): // a retry, or a node that no majority depends on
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

// otherChangeUnderWay describes an unfinished addition, removal or replacement of a node other than besides. It returns
// "" if there is none.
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
		// An automatic replacement that has not begun does not count. It may be waiting for more healthy voters, which
		// the operator's change is meant to provide.
		isUnderWay := status.Condition != cluster.Convicted || status.ByHand
		if isUnderWay && status.Node != besides {
			return fmt.Sprintf("%s is being replaced; wait until it is back, or remove it", status.Node)
		}
	}
	return ""
}
