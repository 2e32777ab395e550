package quorum

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dems/cluster"
)

// Removal is the proof that one incarnation of a node has left the cluster's configuration for
// good, and that the next one may take its place. Nothing of a node is ever deleted without it.
// Only ProveRemoval makes one, and nobody changes it.
type Removal struct{ removal }

type removal struct {
	ID          cluster.NodeID   `json:"id"`
	Incarnation uint64           `json:"incarnation"` // the one that has left
	Next        uint64           `json:"next"`
	Cluster     []cluster.NodeID `json:"cluster"` // all configured nodes, in order
	Peers       []cluster.NodeID `json:"peers"`   // that confirm it, in order: more than half, without the node
	Backup      cluster.BackupID `json:"backup,omitzero"`
}

// ProveRemoval looks for the proof that an incarnation of a node has left. Members are all
// configured nodes, the node itself included; statuses are their answers. A majority of the members
// has to claim the same: that one later incarnation is to come, to a cluster from the same backup.
//
// Some answers do not count: that of the node itself, of a node that is not ready, of one that
// answers for another, and of one that has the node among the members, since the next incarnation
// may have promised something by then. The error says which nodes did not confirm the removal and
// why.
func ProveRemoval(
	id cluster.NodeID, incarnation uint64, members []cluster.NodeID, statuses map[cluster.NodeID]cluster.NodeStatus,
) (*Removal, error) {
	removal := &Removal{removal{ID: id, Incarnation: incarnation, Cluster: slices.Sorted(slices.Values(members))}}
	said := make(map[removalClaim][]cluster.NodeID)
	var objections []string
	for _, peer := range removal.Cluster {
		if peer == id {
			continue
		}
		next, objection := claimOf(id, incarnation, peer, statuses)
		if objection != "" {
			objections = append(objections, fmt.Sprintf("%s %s", peer, objection))
			continue
		}
		same := removalClaim{next, statuses[peer].Backup}
		said[same] = append(said[same], peer)
	}
	for _, same := range slices.SortedFunc(maps.Keys(said), removalClaim.compare) {
		if peers := said[same]; len(peers) > len(removal.Peers) {
			removal.Next, removal.Backup, removal.Peers = same.next, same.backup, peers
		}
	}
	if err := removal.Check(); err != nil {
		return nil, fmt.Errorf("no proof that incarnation %d of node %s was removed: %w (%s)", incarnation, id, err,
			strings.Join(objections, "; "))
	}
	return removal, nil
}

// BeingReplaced reports whether a node's peers claim or deny that it is being replaced. One peer is
// enough to claim it, since the node then only waits for the proof. They deny it if none claims it,
// and a majority of the cluster or all peers have answered.
func BeingReplaced(
	id cluster.NodeID, peers int, statuses map[cluster.NodeID]cluster.NodeStatus,
) (claimed, denied bool) {
	for _, status := range statuses {
		roster := Roster{MemberStatuses: status.MemberStatuses}
		own, known := roster.Of(id)
		if known && own.Condition != cluster.Correct && own.Condition != cluster.Quarantined {
			return true, false
		}
	}
	return false, len(statuses) >= min(Majority(peers+1), peers)
}

// removalClaim is a peer's claim, on which a majority has to agree: which incarnation is to come,
// and to which cluster.
type removalClaim struct {
	next   uint64
	backup cluster.BackupID
}

func (c removalClaim) compare(other removalClaim) int {
	return cmp.Or(cmp.Compare(c.next, other.next), cmp.Compare(c.backup.Index, other.backup.Index),
		bytes.Compare(c.backup.Digest[:], other.backup.Digest[:]))
}

// claimOf returns which incarnation of a node is to come next, as a peer claims, or why its answer
// does not count.
func claimOf(
	id cluster.NodeID, incarnation uint64, peer cluster.NodeID, statuses map[cluster.NodeID]cluster.NodeStatus,
) (next uint64, objection string) {
	status, found := statuses[peer]
	switch {
	case !found:
		return 0, "has not answered"
	case status.ID != peer:
		return 0, fmt.Sprintf("answers as %q", status.ID)
	case !status.Ready:
		return 0, "is not ready"
	case status.Configuration == 0 || len(status.Members) == 0:
		return 0, "knows no configuration"
	}
	count := 0
	for _, member := range status.MemberStatuses {
		if member.Node != id {
			continue
		}
		count++
		if member.Condition != cluster.Expelled { // a rejoining incarnation has made promises
			return 0, fmt.Sprintf("says that incarnation %d is %s", member.Incarnation, member.Condition)
		}
		if next = member.Incarnation; next <= incarnation {
			return 0, fmt.Sprintf("says that incarnation %d is to come", next)
		}
	}
	if count != 1 {
		return 0, fmt.Sprintf("has %d statuses of it", count)
	}
	for _, member := range status.Members {
		if member.ID == id {
			return 0, fmt.Sprintf("has incarnation %d as a member (%s)", member.Incarnation, member.Suffrage)
		}
	}
	return next, ""
}

// Check returns an error unless the removal is proven.
func (r *Removal) Check() error {
	members := slices.Compact(slices.Clone(r.Cluster))
	needed := Majority(len(members))
	counted := make(map[cluster.NodeID]bool)
	for _, peer := range r.Peers {
		if peer == r.ID || !slices.Contains(members, peer) || counted[peer] {
			return fmt.Errorf("%q cannot confirm the removal", peer)
		}
		counted[peer] = true
	}
	switch {
	case len(members) != len(r.Cluster) || !slices.IsSorted(members) || !slices.Contains(members, r.ID):
		return fmt.Errorf("the nodes %q are not a cluster with %s in it", r.Cluster, r.ID)
	case !cluster.ValidName(string(r.ID)) || r.Incarnation == 0:
		return errors.New("it does not say of whom")
	case len(counted) < needed:
		return fmt.Errorf("%d of %d nodes say so, but %d are needed", len(counted), len(members), needed)
	case r.Next <= r.Incarnation:
		return fmt.Errorf("incarnation %d cannot follow on %d", r.Next, r.Incarnation)
	}
	return nil
}
