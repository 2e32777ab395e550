// Package trouble decides which problems of a cluster need a person, and when to call one. It asks no server, and starts
// no goroutine.
//
// The alarm follows three outcomes, whatever their cause: whether every front end can write (Outage), whether every
// server is healthy (Degraded), and whether the data could be recovered and sales will continue (Immediate).
package trouble

import (
	"cmp"
	"slices"
	"strings"

	"dems/cluster"
)

// CertificateError begins the detail of the problem Unreachable if a certificate is the cause. The demsctl of 0.12.0
// searches for this text, because it doesn't know cluster.CertificateRejected.
const CertificateError = "A certificate error prevents this front end from connecting to it"

// finding is one reason to call somebody, now or if it lasts.
type finding struct {
	server string // a node, a front end, or the cluster as a whole
	row
}

// findingsOf returns everything in status that counts towards the alarm.
func findingsOf(status cluster.Status) []finding {
	var found []finding
	add := func(server string, rows []row) {
		for _, r := range rows {
			found = append(found, finding{server, r})
		}
	}

	add("cluster", rowsOf(status.Problems))
	isStateBroken := IsStateBroken(status.Nodes)
	for _, node := range status.Nodes {
		add("node/"+cmp.Or(string(node.ID), node.Address), confine(rowsOfNode(node), node, isStateBroken))
	}
	for _, frontEnd := range status.FrontEnds {
		add("frontend/"+frontEnd.ID, rowsOf(frontEnd.Problems))
	}
	return found
}

// rowsOf returns the rows of those problems that can raise the alarm.
func rowsOf(problems cluster.Problems) (rows []row) {
	for _, problem := range problems.All() {
		if r := rowOf(problem.Code); r.urgency != Notice {
			rows = append(rows, r)
		}
	}
	return rows
}

func rowsOfNode(node cluster.NodeView) []row {
	rows := rowsOf(node.Problems)
	if !isNeeded(node) {
		return slices.DeleteFunc(rows, func(r row) bool { return r.urgency == Degraded })
	}

	// The state counts even if no problem explains it, as with a convicted node. A suspected node still works, and in
	// an idle cluster it gets no chance to lose its strike.
	if node.State != cluster.Healthy && node.State != cluster.Suspected && !node.Problems.Has(cluster.InQuarantine) {
		rows = append(rows, row{urgency: Degraded, summary: serverDown})
	}
	return rows
}

// isNeeded reports whether the cluster should be able to rely on node by now.
func isNeeded(node cluster.NodeView) bool {
	isVoter := node.Suffrage == cluster.Voter
	switch {
	case !isVoter && (node.Phase == cluster.Joining || node.Phase == cluster.Leaving):
		return false
	case node.State == cluster.Replacing:
		// A large state takes long to copy. A replacement that is not copying anything should be over in seconds.
		return !node.Problems.Has(cluster.CatchingUp) || node.Problems.Has(cluster.NoLeader)
	}
	// This includes a member that has lost its vote, without which the cluster survives one failure less.
	return true
}

// IsDegraded reports whether the present condition of node counts towards the alarm for unhealthy servers.
func IsDegraded(node cluster.NodeView) bool {
	return slices.ContainsFunc(rowsOfNode(node), func(r row) bool { return r.urgency == Degraded })
}

// Causes lists what in status counts towards the alarm, in the form "node/n2 unreachable".
func Causes(status cluster.Status) (causes []string) {
	for _, f := range findingsOf(status) {
		if cause := f.server + " " + cmp.Or(string(f.code), "unhealthy"); !slices.Contains(causes, cause) {
			causes = append(causes, cause)
		}
	}
	return causes
}

// Sentence sums the problems of status up in one sentence, which names no server. It is "" if all is well.
func Sentence(status cluster.Status) string {
	found := Words(status)
	if found == nil {
		return ""
	}
	return "Tell whoever runs your servers that " + strings.Join(found, ", and that ") + "."
}

// Words returns the parts of Sentence, such as "a server is down". There are some exactly if status would raise the
// alarm, provided that it lasted.
func Words(status cluster.Status) (words []string) {
	found := findingsOf(status)
	for _, r := range slices.Concat(table, []row{unknown}) {
		isFound := slices.ContainsFunc(found, func(f finding) bool { return f.summary == r.summary })
		if isFound && !slices.Contains(words, r.summary) {
			words = append(words, r.summary)
		}
	}
	return words
}
