package trouble

import (
	"fmt"
	"slices"
	"strings"

	"dems/cluster"
)

// A node judges the data by its own state. If that state is wrong, so is its judgement.

// isOutvoted reports whether the results or the state of node have differed from the majority's.
func isOutvoted(node cluster.NodeView) bool {
	return node.State == cluster.Suspected || node.State == cluster.Incorrect || node.State == cluster.Replacing
}

// BrokenNodes returns the nodes that report a broken state, and have not been outvoted.
func BrokenNodes(nodes []cluster.NodeView) (broken []cluster.NodeID) {
	for _, node := range nodes {
		if node.Problems.Has(cluster.BrokenState) && !isOutvoted(node) {
			broken = append(broken, node.ID)
		}
	}
	return broken
}

// IsStateBroken reports whether the cluster's data is broken, and not only one node's copy of it. That takes a majority of
// all members, including those that are down or were outvoted. The word of a minority is not enough even if it agrees with
// the others in every vote, because the bug may be in its check.
func IsStateBroken(nodes []cluster.NodeView) bool {
	members := slices.DeleteFunc(slices.Clone(nodes), func(node cluster.NodeView) bool { return node.Phase == cluster.Joining })
	return 2*len(BrokenNodes(members)) > len(members)
}

// ownStateCodes are the problems that a node derives from its own state, and that a wrong state therefore causes.
var ownStateCodes = []cluster.ProblemCode{cluster.BrokenState, cluster.HistoryLost, cluster.SnapshotsFailing}

// confine corrects the rows of node, so that one wrong node does not count as damaged data. isStateBroken is the result
// of IsStateBroken.
func confine(rows []row, node cluster.NodeView, isStateBroken bool) []row {
	if node.State == cluster.Incorrect || node.State == cluster.Replacing {
		// A replacement clears these. If none follows, the node's state raises the alarm.
		return slices.DeleteFunc(rows, func(r row) bool { return slices.Contains(ownStateCodes, r.code) })
	}

	for i, r := range rows {
		switch {
		case node.State == cluster.Suspected && slices.Contains(ownStateCodes, r.code):
			// A wrong node is suspected before it is convicted and replaced, which needs nobody. If the problem is the
			// cluster's, the other nodes report it too.
			rows[i].urgency = Degraded
			rows[i].summary = serverFaulty
		case r.code == cluster.BrokenState && !isStateBroken:
			rows[i].summary = serverFaulty
		}
	}
	return rows
}

// AdviseOnOutvoted replaces what outvoted nodes say about the cluster's data with the advice to replace them. Such a
// node would have the operator trim the history.
func AdviseOnOutvoted(nodes []cluster.NodeView) {
	for i, node := range nodes {
		if !isOutvoted(node) {
			continue
		}

		problems := node.Problems.All()
		for j, problem := range problems {
			if problem.Code == cluster.BrokenState || problem.Code == cluster.HistoryLost {
				problems[j] = cluster.Problemf(problem.Code, "This node was outvoted, so the problem says nothing about the "+
					"cluster's data. Unless it is already being replaced, repair it, then run demsctl cluster replace %s.", node.ID)
			}
		}
		nodes[i].Problems = cluster.NewProblems(problems...)
	}
}

// SecondNodeAdvice says what to do about the faulty node id that is being added to a single server. It cannot be
// replaced, because a node empties its data directory only if two others confirm its removal.
func SecondNodeAdvice(id cluster.NodeID) string {
	return fmt.Sprintf("run demsctl cluster remove %s --yes, check the hardware and the DEMS version of both machines, "+
		"then add a node with a new ID and an empty data directory", id)
}

// AdviseOnSecondNode corrects the problems of a node that is being added to a single server. Wherever that node or
// AdviseOnOutvoted advises a replacement, which would be rejected, it gives SecondNodeAdvice instead.
func AdviseOnSecondNode(nodes []cluster.NodeView) {
	for i, node := range nodes {
		if node.Phase != cluster.Joining || Members(nodes) != 1 {
			continue
		}

		problems := node.Problems.All()
		for j, problem := range problems {
			if strings.Contains(problem.Detail, "demsctl cluster replace") {
				problems[j] = cluster.Problemf(problem.Code, "Its data is not usable; its log has the details. The second "+
					"node of a cluster cannot be replaced, so %s.", SecondNodeAdvice(node.ID))
			}
		}
		nodes[i].Problems = cluster.NewProblems(problems...)
	}
}
