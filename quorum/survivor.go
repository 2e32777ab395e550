package quorum

import "dems/cluster"

// lostMajority detects a survivor: a node that still holds data, while so many other voters have lost theirs that no
// leader can be elected until an operator acts. of is that node's status. If it is a survivor, lostMajority returns the
// IDs of the voters that respond with empty data directories. Otherwise it returns nil.
//
// The voters are taken from of.Members, because no majority is left to confirm a configuration. A peer that is being
// added, or was just restored from a backup, has no Raft log either, but has lost nothing and is not counted.
func lostMajority(peers []Peer, of *cluster.NodeStatus) (empty []string) {
	// The first node to bootstrap a new cluster also has only empty peers, and must not be taken for a survivor. It
	// starts in term 1, and is ready without having applied anything. A restarted survivor without a snapshot has
	// applied nothing either, but it is not ready, because its log has entries that it has yet to apply.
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
