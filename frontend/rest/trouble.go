package rest

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"dems/cluster"
)

// troublePeriod is how long the sentence is used again. Every manager's console asks for it, and it asks every node.
const troublePeriod = time.Second

// troubles has the words for the problems that will soon stop the sale or lose data, the worst first. Those that
// pass by themselves are left out.
var troubles = []struct {
	words string
	codes []cluster.ProblemCode
}{
	{"two sets of servers may be selling the same seats", []cluster.ProblemCode{cluster.TwoClusters}},
	{"data has been lost or damaged", []cluster.ProblemCode{cluster.RolledBack, cluster.HistoryLost, cluster.BrokenState}},
	{"a server is down", []cluster.ProblemCode{
		cluster.Unreachable, cluster.Stuck, cluster.Survivor, cluster.NoProgress, cluster.CutOff,
	}},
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

// troubleOf sums the problems of status up in one sentence, which names no server. It is "" if all is well.
func troubleOf(status cluster.Status) string {
	all := status.Problems.All()
	for _, node := range status.Nodes {
		all = append(all, node.Problems.All()...)
		if node.State == cluster.Incorrect && node.Suffrage == cluster.None { // it is kept out until an operator acts
			all = append(all, cluster.Problem{Code: cluster.Unreachable})
		}
	}
	for _, frontEnd := range status.FrontEnds {
		all = append(all, frontEnd.Problems.All()...)
	}

	var found []string
	for _, trouble := range troubles {
		if slices.ContainsFunc(all, func(p cluster.Problem) bool { return slices.Contains(trouble.codes, p.Code) }) {
			found = append(found, trouble.words)
		}
	}
	if found == nil {
		return ""
	}
	return "Tell whoever runs your servers that " + strings.Join(found, ", and that ") + "."
}

// lastTrouble is the sentence that all who ask share.
type lastTrouble struct {
	mu       sync.Mutex
	at       time.Time
	sentence string
}

// trouble serves the problems of the cluster to people who do not run it.
func (o *overview) trouble(ctx context.Context, x *exchange) error {
	last := &o.lastTrouble
	last.mu.Lock()
	defer last.mu.Unlock()
	if time.Since(last.at) > troublePeriod {
		// Each question to a node has a timeout. A caller who leaves must not make the nodes look silent.
		last.sentence, last.at = troubleOf(o.cluster.Status(context.WithoutCancel(ctx))), time.Now()
	}
	return x.encode(map[string]string{"trouble": last.sentence})
}
