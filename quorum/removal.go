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

// Removal is the proof that one incarnation of a node has left the cluster's configuration permanently, and that the
// next one may succeed it. A node that is being replaced needs this proof before it empties its data directory, so that
// one wrong peer cannot make it delete its data. It comes from ProveRemoval, or from the file in which the node has
// stored it (see Check), and must not be changed.
type Removal struct{ removal }

// removal is unexported so that no other package can write a Removal as a literal.
type removal struct {
	ID          cluster.NodeID   `json:"id"`
	Incarnation uint64           `json:"incarnation"` // the one that has left
	Next        uint64           `json:"next"`        // the incarnation that the node becomes
	Cluster     []cluster.NodeID `json:"cluster"`     // all configured nodes, sorted
	Peers       []cluster.NodeID `json:"peers"`       // the other nodes that confirm it, sorted; a majority of Cluster
	Backup      cluster.BackupID `json:"backup,omitzero"`
}

// ProveRemoval looks for the proof that an incarnation of the node id has left. members lists all configured nodes, id
// included, and statuses has their answers. A majority of members must report that the node is expelled. They must
// agree on its next incarnation, and on the backup that the cluster was restored from, if any.
//
// The error says which nodes did not confirm the removal, and why.
func ProveRemoval(
	id cluster.NodeID, incarnation uint64, members []cluster.NodeID, statuses map[cluster.NodeID]cluster.NodeStatus,
) (*Removal, error) {
	proof := &Removal{removal{ID: id, Incarnation: incarnation, Cluster: slices.Sorted(slices.Values(members))}}

	peersByClaim := make(map[removalClaim][]cluster.NodeID)
	var objections []string
	for _, peer := range proof.Cluster {
		if peer == id { // its own state is the one in doubt
			continue
		}
		claim, objection := claimOf(id, incarnation, peer, statuses)
		if objection != "" {
			objections = append(objections, fmt.Sprintf("%s %s", peer, objection))
			continue
		}
		peersByClaim[claim] = append(peersByClaim[claim], peer)
	}

	// Only the claim with the most peers can have a majority. The claims are sorted so that map order cannot break a tie.
	for _, claim := range slices.SortedFunc(maps.Keys(peersByClaim), removalClaim.compare) {
		if peers := peersByClaim[claim]; len(peers) > len(proof.Peers) {
			proof.Next = claim.next
			proof.Backup = claim.backup
			proof.Peers = peers
		}
	}

	if err := proof.Check(); err != nil {
		return nil, fmt.Errorf("no proof that incarnation %d of node %s was removed: %w (%s)", incarnation, id, err,
			strings.Join(objections, "; "))
	}
	return proof, nil
}

// BeingReplaced reports whether the peers of the node id claim or deny that it is being replaced. peers is their
// number, and statuses has their answers. If too few have answered, both results are false.
func BeingReplaced(
	id cluster.NodeID, peers int, statuses map[cluster.NodeID]cluster.NodeStatus,
) (claimed, denied bool) {
	for _, status := range statuses {
		roster := Roster{MemberStatuses: status.MemberStatuses}
		own, isKnown := roster.Of(id)

		// One peer is enough, because the node then only waits for the proof. A quarantine is no replacement: it lasts
		// until an operator acts.
		if isKnown && own.Condition != cluster.Correct && own.Condition != cluster.Quarantined {
			return true, false
		}
	}

	// A denial takes a majority of the cluster. With one or two nodes, the peers are too few for that, so all suffice.
	needed := min(Majority(peers+1), peers)
	return false, len(statuses) >= needed
}

// removalClaim is the part of a peer's status on which a majority has to agree: the removed node's next incarnation,
// and the backup that the cluster was restored from.
type removalClaim struct {
	next   uint64
	backup cluster.BackupID
}

func (c removalClaim) compare(other removalClaim) int {
	return cmp.Or(cmp.Compare(c.next, other.next), cmp.Compare(c.backup.Index, other.backup.Index),
		bytes.Compare(c.backup.Digest[:], other.backup.Digest[:]))
}

// claimOf returns what peer claims about the successor of an incarnation of the node id, or why its answer does not
// confirm the removal. The objection continues a sentence that begins with the peer's ID.
func claimOf(
	id cluster.NodeID, incarnation uint64, peer cluster.NodeID, statuses map[cluster.NodeID]cluster.NodeStatus,
) (claim removalClaim, objection string) {
	status, hasAnswered := statuses[peer]
	switch {
	case !hasAnswered:
		return removalClaim{}, "has not responded"
	case status.ID != peer: // with a wrong address, one node would count twice
		return removalClaim{}, fmt.Sprintf("responds as %q", status.ID)
	case !status.Ready: // it is replaying its log, so it may describe a replacement that ended long ago
		return removalClaim{}, "is not ready"
	case status.Configuration == 0 || len(status.Members) == 0: // an empty list of members would not prove an absence
		return removalClaim{}, "has no configuration"
	}

	next, objection := nextIncarnation(id, incarnation, status.MemberStatuses)
	if objection != "" {
		return removalClaim{}, objection
	}

	// The peer's Raft configuration must not list the node either. As a member, in any incarnation, it may have
	// acknowledged entries, which emptying it would lose.
	for _, member := range status.Members {
		if member.ID == id {
			return removalClaim{}, fmt.Sprintf("has incarnation %d as a member (%s)", member.Incarnation, member.Suffrage)
		}
	}
	return removalClaim{next: next, backup: status.Backup}, ""
}

// nextIncarnation returns the incarnation of the node id that is to follow removed, according to one peer's statuses.
// If they don't show the node as expelled, objection says why, as in claimOf.
func nextIncarnation(id cluster.NodeID, removed uint64, statuses []cluster.MemberStatus) (next uint64, objection string) {
	found := 0
	for _, status := range statuses {
		if status.Node != id {
			continue
		}
		found++

		// A convicted node is still a member, and a quarantined one must not return. If the next incarnation is
		// rejoining or correct, it exists already and has acknowledged entries. A second, empty copy would lose them.
		if status.Condition != cluster.Expelled {
			return 0, fmt.Sprintf("says that incarnation %d is %s", status.Incarnation, status.Condition)
		}
		// The peer describes the removal of an earlier incarnation, which has been carried out.
		if status.Incarnation <= removed {
			return 0, fmt.Sprintf("says that incarnation %d is to come", status.Incarnation)
		}
		next = status.Incarnation
	}

	if found != 1 { // the peer does not know the node, or its state is wrong
		return 0, fmt.Sprintf("has %d statuses of it", found)
	}
	return next, ""
}

// Check returns an error unless the removal is proven. It trusts no field, because a node stores the proof in a file
// and reads it back if a crash interrupts the emptying of its data directory.
func (r *Removal) Check() error {
	members := slices.Compact(slices.Clone(r.Cluster))
	needed := Majority(len(members))

	counted := make(map[cluster.NodeID]bool)
	for _, peer := range r.Peers {
		isOtherMember := peer != r.ID && slices.Contains(members, peer)
		if !isOtherMember || counted[peer] {
			return fmt.Errorf("%q cannot confirm the removal", peer)
		}
		counted[peer] = true
	}

	isSortedSet := slices.IsSorted(members) && len(members) == len(r.Cluster)
	switch {
	case !isSortedSet || !slices.Contains(members, r.ID):
		return fmt.Errorf("the nodes %q are not a cluster with %s in it", r.Cluster, r.ID)
	case !cluster.ValidName(string(r.ID)) || r.Incarnation == 0: // incarnations count from 1
		return errors.New("it does not specify the node")
	case len(counted) < needed:
		return fmt.Errorf("%d of %d nodes say so, but %d are needed", len(counted), len(members), needed)
	case r.Next <= r.Incarnation:
		return fmt.Errorf("incarnation %d cannot follow %d", r.Next, r.Incarnation)
	}
	return nil
}
