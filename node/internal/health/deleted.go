package health

import "dems/cluster"

// deletionProblems returns the problem DataDeleted if the node's Raft log was deleted. It checks the file at every call
// instead of using a cached result, because the leader relies on this report before it replaces another node.
func (w *Watch) deletionProblems() []cluster.Problem {
	if !w.IsLogDeleted() {
		return nil
	}

	const (
		cause = "Raft log (raft.db) or data directory was deleted or replaced, so it no longer acknowledges writes."

		// The backup comes before any repair, which could go wrong.
		save = "save the data immediately: demsctl snapshot save rescued.backup. Then, if the files were only moved, move " +
			"them back. Otherwise, restore that backup. "
		byHand = " In a manually deployed cluster, stop all nodes and front ends, move each data directory aside, run " +
			"demsd restore --from rescued.backup --data-dir DATA-DIR for each node, and start them all again. See " +
			"docs/operating/disaster-recovery.md."
	)

	var detail string
	switch {
	case w.IsReplaceable():
		detail = "Its " + cause + " A majority of the nodes is intact, so sales continue, and this node will be replaced " +
			"automatically. Find out what deleted the files. If this lasts for more than a minute, run: demsctl cluster " +
			"replace " + string(w.Self.Node)
	case len(w.Peers.All()) == 0:
		detail = "Do not restart this node or its server: the only copy of the latest sales is in its memory. Its " + cause +
			" First " + save + "On a server set up with demsd setup, run both commands as root, and restore with: " +
			"demsd restore --in-place --from rescued.backup." + byHand
	default:
		detail = "Do not restart any node or server: the latest sales may exist only in their memory. This node's " + cause +
			" Too few other nodes are intact and running to replace it. Start any that are down. If that does not help, " +
			save + "On servers set up with demsd setup and demsd join, run the commands as root, and restore as " +
			"described in docs/operating/server-recovery.md." + byHand
	}
	return []cluster.Problem{{Code: cluster.DataDeleted, Detail: detail}}
}
