package health

import "dems/cluster"

// deletionProblems returns the problem of a node whose Raft log was deleted. It looks at the file again, because the
// leader relies on the answer before it replaces another node.
func (w *Watch) deletionProblems() []cluster.Problem {
	if !w.IsLogDeleted() {
		return nil
	}

	const (
		cause = "Raft log (raft.db) or data directory was deleted or replaced, so it no longer acknowledges writes."
		save  = "save its data immediately: demsctl snapshot save rescued.backup. Then restore that backup. On a single " +
			"server set up with demsd setup, run: demsd restore --in-place --from rescued.backup. Otherwise, stop all " +
			"nodes and front ends, move each data directory aside, run demsd restore --from rescued.backup --data-dir " +
			"DATA-DIR for each node, and start them all again. See docs/operating/disaster-recovery.md."
	)

	var detail string
	switch {
	case w.IsReplaceable():
		detail = "Its " + cause + " A majority of the nodes is intact, so sales continue, and this node will be replaced " +
			"automatically. Find out what deleted the files. If this lasts for more than a minute, run: demsctl cluster " +
			"replace " + string(w.Self.Node)
	case len(w.Peers.All()) == 0:
		detail = "Do not restart this node or its server: the only copy of the latest sales is in its memory. Its " + cause +
			" If the files were only moved, move them back. Otherwise, " + save
	default:
		detail = "Do not restart any node or server: the latest sales may exist only in their memory. This node's " + cause +
			" Too few other nodes are intact and running to replace it. Start any that are down. If the files were only " +
			"moved, move them back. If neither helps, " + save
	}
	return []cluster.Problem{{Code: cluster.DataDeleted, Detail: detail}}
}
