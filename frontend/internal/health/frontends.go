package health

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/oneline"
	"dems/internal/peer/replica"
	"dems/internal/trouble"
	"dems/internal/wait"
)

const (
	// postInterval is how soon the problems of one front end reach the nodes, and from there another front end.
	postInterval = 2 * time.Second
	// missedAfter is how long a front end may be silent, as for a restart.
	missedAfter = 15 * time.Second
)

// ExchangeBulletins keeps this front end and the others informed of each other, until ctx ends.
func (c *Checker) ExchangeBulletins(ctx context.Context) {
	var known []cluster.Bulletin
	var knownAt time.Time
	for wait.For(ctx, postInterval) {
		c.settleDoubt(ctx)
		heard, isAnswered := c.post(ctx)
		if !isAnswered { // this front end is the one that is cut off, and knows nothing about the others
			c.heard.Store(nil)
			continue
		}

		// One reading of the clock serves both lines. If an age fell behind, a revoked front end would count as down again.
		now := time.Now()
		known = remember(heard, known, now.Sub(knownAt))
		knownAt = now
		c.heard.Store(new(known))
	}
}

// post leaves this front end's bulletin with all nodes. It returns the bulletins that they have of other front ends, and
// reports whether any node has answered.
func (c *Checker) post(ctx context.Context) (heard []cluster.Bulletin, isAnswered bool) {
	own := c.ownBulletin()
	own.Problems = trouble.MostUrgent(own.Problems, replica.MaxBulletinProblems)
	post := func(ctx context.Context, n *members.Node) ([]cluster.Bulletin, error) {
		ctx, cancel := context.WithTimeout(ctx, members.NodeTimeout)
		defer cancel()
		return n.Replica.Post(ctx, own)
	}

	for _, got := range members.All(ctx, c.Workers, c.Members.View().Distinct(), post) {
		if got.Err == nil { // a node that is down has its own problem, and an older one keeps no bulletins
			heard = append(heard, got.Value...)
			isAnswered = true
		}
	}
	return heard, isAnswered
}

// remember returns the newest bulletin of each front end in heard. It adds the permanent front ends from known, which has
// aged by elapsed. Nodes forget all bulletins when they restart, and that must not hide a front end that is down.
func remember(heard, known []cluster.Bulletin, elapsed time.Duration) []cluster.Bulletin {
	newest := newestOfEach(heard)
	for _, b := range known {
		// The limit keeps a node that invents front ends from filling the memory.
		if _, isHeard := newest[b.FrontEnd]; !isHeard && b.IsPermanent && len(newest) < cluster.MaxBulletins {
			b.Age += elapsed
			newest[b.FrontEnd] = b
		}
	}
	return slices.Collect(maps.Values(newest))
}

func newestOfEach(all []cluster.Bulletin) map[string]cluster.Bulletin {
	newest := map[string]cluster.Bulletin{}
	for _, b := range all {
		if known, ok := newest[b.FrontEnd]; !ok || b.Age < known.Age {
			newest[b.FrontEnd] = b
		}
	}
	return newest
}

// ownBulletin returns what this front end knows about itself and its server.
func (c *Checker) ownBulletin() (own cluster.Bulletin) {
	if c.Bulletin != nil {
		own = c.Bulletin()
	}
	own.Problems = slices.Concat(c.writeProblems(), own.Problems)
	return own
}

// frontEnds returns the front ends that have problems, given the bulletin of this one.
func (c *Checker) frontEnds(own cluster.Bulletin) []cluster.FrontEndView {
	own.FrontEnd = c.FrontEnd
	for i, problem := range own.Problems { // it may quote another server, such as a certificate authority
		own.Problems[i].Detail = oneline.Of(problem.Detail, oneline.MaxDetailBytes)
	}

	all := []cluster.Bulletin{own}
	if heard := c.heard.Load(); heard != nil {
		all = append(all, *heard...)
	}
	return assessFrontEnds(all, c.Void())
}

// assessFrontEnds judges each front end by its newest bulletin. Void has the revocations.
func assessFrontEnds(all []cluster.Bulletin, void map[string]time.Time) (views []cluster.FrontEndView) {
	newest := newestOfEach(all)
	running := slices.DeleteFunc(slices.Collect(maps.Values(newest)), isMissed)

	for _, id := range slices.Sorted(maps.Keys(newest)) {
		b := newest[id]
		isRetired := time.Since(void["frontend/"+id]) < b.Age+missedAfter // revoked since it was last heard

		var problems []cluster.Problem
		switch {
		case !isMissed(b):
			problems = slices.Concat(b.Problems, keyProblems(b, running))
		case b.IsPermanent && !isRetired:
			problems = append(problems, cluster.Problemf(cluster.Unreachable, "No node has heard from this front end for %v. "+
				"Start it, or remove its address from DNS: until then, clients are delayed and certificates may not renew. "+
				"If it is gone permanently, revoke frontend/%s.", b.Age.Round(time.Second), id))
		}
		if len(problems) > 0 {
			views = append(views, cluster.FrontEndView{ID: id, Problems: cluster.NewProblems(problems...)})
		}
	}
	return views
}

func isMissed(b cluster.Bulletin) bool { return b.Age > missedAfter }

// keyProblems compares the keys of own with those of all running front ends.
func keyProblems(own cluster.Bulletin, running []cluster.Bulletin) (problems []cluster.Problem) {
	tokenKeys, accounts := map[string]string{}, map[string]string{}
	for _, b := range running {
		tokenKeys[b.FrontEnd] = b.TokenKeys
		if b.Domain == own.Domain {
			accounts[b.FrontEnd] = b.Account
		}
	}

	if others := outvoting(own.TokenKeys, tokenKeys); others != "" {
		problems = append(problems, cluster.Problemf(cluster.KeysDiffer, "Its token keys differ from those of %s, so a "+
			"sign-in may work on only some servers. Copy the same tokens*.pub files to every server.", others))
	}
	if others := outvoting(own.Account, accounts); others != "" {
		problems = append(problems, cluster.Problemf(cluster.KeysDiffer, "Its ACME account differs from that of %s, so "+
			"certificates may not renew. Copy account.key from there into its --acme-dir, and restart it.", others))
	}
	return problems
}

// outvoting lists the front ends whose key is not own, unless most have own. An empty key is not compared.
func outvoting(own string, keys map[string]string) string {
	var others []string
	same := 0
	for _, id := range slices.Sorted(maps.Keys(keys)) {
		switch keys[id] {
		case "":
		case own:
			same++
		default:
			others = append(others, id)
		}
	}
	if own == "" || same > len(others) {
		return ""
	}
	return strings.Join(others, ", ")
}

// clusterProblems returns the problems that no single server has.
func clusterProblems(nodes []cluster.NodeView) cluster.Problems {
	if trouble.Members(nodes) != 2 {
		return cluster.Problems{}
	}
	return cluster.NewProblems(cluster.Problemf(cluster.TwoServers, "Two servers are less safe than one: losing either "+
		"stops sales. Add a third with demsd join or demsctl cluster add. If one is permanently lost, see demsd go-alone --help."))
}
