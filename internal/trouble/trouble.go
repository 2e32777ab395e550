// Package trouble decides which problems of a cluster need a person, and when to call one. It asks no server, and starts
// no goroutine.
package trouble

import (
	"cmp"
	"slices"
	"strings"

	"dems/cluster"
)

// ofRestarts are the problems that a restart causes, on its own server or on the others.
var ofRestarts = []cluster.ProblemCode{cluster.Unreachable, cluster.NoProgress, cluster.CutOff}

// troubles has the words for the problems that will soon stop the sale or lose data, the worst first. Those that
// pass by themselves are left out.
var troubles = []struct {
	words string
	codes []cluster.ProblemCode
}{
	{"two sets of servers may be selling the same seats", []cluster.ProblemCode{cluster.TwoClusters}},
	{"data has been lost or damaged", []cluster.ProblemCode{cluster.RolledBack, cluster.HistoryLost, cluster.BrokenState}},
	{"a server is down", append([]cluster.ProblemCode{cluster.Stuck, cluster.Survivor}, ofRestarts...)},
	{"a disk is filling up", []cluster.ProblemCode{cluster.LowDisk, cluster.SnapshotsFailing}},
	{"a server is short of memory", []cluster.ProblemCode{cluster.LowMemory}},
	{"backups are not working", []cluster.ProblemCode{cluster.BackupFailing, cluster.BackupOverdue}},
	{"there is too little room for backups", []cluster.ProblemCode{cluster.BackupsShort}},
	{"the token of a shop or a monitor is about to end", []cluster.ProblemCode{cluster.TokenEnding}},
	{"a certificate is not being renewed", []cluster.ProblemCode{
		cluster.RenewalFailing, cluster.CertificateEnding, cluster.CertificateExpired,
	}},
	{"the servers have different keys", []cluster.ProblemCode{cluster.KeysDiffer}},
	{"two servers are less safe than one or three", []cluster.ProblemCode{cluster.TwoServers}},
}

// server is a node, a front end, or the cluster as a whole.
type server struct {
	name      string
	problems  []cluster.Problem
	isHealthy bool // false for a node that the cluster cannot rely on
}

func serversOf(status cluster.Status) []server {
	all := []server{{"cluster", status.Problems.All(), true}}
	for _, node := range status.Nodes {
		problems := node.Problems.All()
		if node.State == cluster.Incorrect && node.Suffrage == cluster.None { // it is kept out until an operator acts
			problems = append(problems, cluster.Problem{Code: cluster.Unreachable})
		}
		all = append(all, server{"node/" + cmp.Or(string(node.ID), node.Address), problems, node.State == cluster.Healthy})
	}
	for _, frontEnd := range status.FrontEnds {
		all = append(all, server{"frontend/" + frontEnd.ID, frontEnd.Problems.All(), true})
	}
	return all
}

// Sentence sums the problems of status up in one sentence, which names no server. It is "" if all is well.
func Sentence(status cluster.Status) string {
	found := Words(status)
	if found == nil {
		return ""
	}
	return "Tell whoever runs your servers that " + strings.Join(found, ", and that ") + "."
}

// Words returns the parts of Sentence, such as "a server is down".
func Words(status cluster.Status) []string {
	var all []cluster.Problem
	for _, s := range serversOf(status) {
		all = append(all, s.problems...)
	}
	return wordsFor(all)
}

func wordsFor(problems []cluster.Problem) (found []string) {
	for _, trouble := range troubles {
		if slices.ContainsFunc(problems, func(p cluster.Problem) bool { return slices.Contains(trouble.codes, p.Code) }) {
			found = append(found, trouble.words)
		}
	}
	return found
}
