package quorum

import "dems/cluster"

// lostMajority returns the voters that answer with empty folders, if a node holds data and can find no
// majority without them. Otherwise it returns nil. Waiting does not help such a survivor.
//
// The voters are those that the node itself names, because no majority is left to confirm any. Nodes
// that are being added are no voters, and restored ones are not empty.
func lostMajority(peers []Peer, of *cluster.NodeStatus) (empty []string) {
	// The first of the founders is ready at once, has applied nothing, and has seen no election. A
	// survivor without a snapshot has applied nothing either, but its log keeps it from being ready.
	hasSeenElection := of.Term > 1
	hasEntries := !of.Ready || of.Applied > 0
	holdsData := !of.Fresh && hasSeenElection && hasEntries
	if !holdsData || of.Leader != "" {
		return nil
	}

	voters := VotersOf(of.Members)
	for i := range peers {
		peer := &peers[i]
		isEmpty := peer.Status.Fresh && peer.Status.Backup == cluster.BackupID{}
		if peer.Answers && voters.Has(peer.ID) && isEmpty {
			empty = append(empty, string(peer.ID))
		}
	}

	if len(voters)-len(empty) >= Majority(len(voters)) {
		return nil
	}
	return empty
}
