package health

import (
	"context"
	"maps"
	"slices"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/program/safetext"
	"dems/internal/trouble"
	"dems/internal/wait"
)

// A bulletin is what a front end tells the others about itself, mainly its problems. Front ends do not talk to each
// other. Each posts its bulletin to the nodes, which respond with the latest bulletins of the others.

const (
	// postInterval is how often a front end posts its bulletin to the nodes, and receives those of the others.
	postInterval = 2 * time.Second
	// maxSilence is how old a front end's last bulletin may be before that front end counts as down. It allows for a
	// restart.
	maxSilence = 15 * time.Second
)

// ExchangeBulletins posts this front end's bulletin and collects those of the others, every postInterval until ctx is
// done. In the same loop, it starts a probe (a test write) if one is due, and looks for restarts.
func (c *Checker) ExchangeBulletins(ctx context.Context) {
	var known []cluster.Bulletin
	var knownAt time.Time
	for wait.For(ctx, postInterval) {
		c.probeIfInDoubt(ctx)
		c.restarts.note(c.askRegistrations(ctx))

		view := c.Members.View()
		boards := c.post(ctx, view)
		// Without a majority, this front end may be the one that is cut off. So it reports no other front end as down.
		if len(boards) < view.Majority() {
			c.heard.Store(new(cutOffFrontEnds(boards, nil)))
			continue
		}

		// The same reading of the clock is used twice, so that the ages of remembered bulletins lose no time. Otherwise
		// an age would gradually fall behind, and assessFrontEnds would report a revoked front end as down again.
		now := time.Now()
		known = remember(confirmed(boards, view.Majority()), known, now.Sub(knownAt))
		knownAt = now
		c.heard.Store(new(slices.Concat(known, cutOffFrontEnds(boards, known))))
	}
}

// board holds the bulletins that one voter has received from other front ends, by front end ID.
type board = map[string]cluster.Bulletin

// post sends this front end's bulletin to all nodes. It returns the boards of the voters that have responded.
func (c *Checker) post(ctx context.Context, view *members.View) (boards []board) {
	own, _ := c.ownBulletin()
	for _, voter := range view.Incarnations { // the other front ends may not have sent the reads that it gets wrong
		own.Problems = append(own.Problems, c.ReadProblems(voter)...)
	}
	own.Problems = trouble.MostUrgent(own.Problems, cluster.MaxBulletinProblems)
	post := func(ctx context.Context, n *members.Node) ([]cluster.Bulletin, error) {
		ctx, cancel := context.WithTimeout(ctx, members.NodeTimeout)
		defer cancel()
		return n.Replica.Post(ctx, own)
	}

	for n, got := range members.All(ctx, c.Workers, view.Distinct(), post) {
		// Errors are ignored, because a node that is down is reported elsewhere.
		if got.Err == nil && slices.Contains(view.Voters, n) {
			boards = append(boards, newestOfEach(got.Value))
		}
	}
	return boards
}

// confirmed returns the bulletins that a majority of the voters has, each with the lowest age that a majority confirms.
// One node can therefore neither invent a front end, nor change what it has said, nor keep a dead one alive.
func confirmed(boards []board, majority int) (all []cluster.Bulletin) {
	for _, own := range boards {
		for id, b := range own {
			witnesses := 0
			for _, other := range boards {
				if theirs, has := other[id]; has && confirms(theirs, b) {
					witnesses++
				}
			}
			if witnesses >= majority {
				all = append(all, b)
			}
		}
	}
	return slices.Collect(maps.Values(newestOfEach(all)))
}

// confirms reports whether theirs, one node's bulletin of a front end, supports b: it is at least as recent, and has
// the same content.
func confirms(theirs, b cluster.Bulletin) bool {
	switch {
	case theirs.Age > b.Age || theirs.IsPermanent != b.IsPermanent:
		return false
	case isSilent(b):
		// The content of such an old bulletin is not shown, and a node that has restarted since no longer has it.
		return true
	}
	return slices.Equal(theirs.Problems, b.Problems) &&
		theirs.TokenKeys == b.TokenKeys && theirs.Domain == b.Domain && theirs.Account == b.Account
}

// cutOffFrontEnds returns a bulletin for each front end that has recently told some voter that it cannot write, and
// that is not running according to known, the confirmed bulletins. Each has only the problem CannotWrite.
//
// A front end that reaches only a minority has no other way to report that. This is the only information that is
// accepted from a single node.
func cutOffFrontEnds(boards []board, known []cluster.Bulletin) (all []cluster.Bulletin) {
	byID := newestOfEach(known)
	for _, own := range boards {
		for id, b := range own {
			if agreed, isKnown := byID[id]; isSilent(b) || isKnown && !isSilent(agreed) {
				continue
			}
			if at := slices.IndexFunc(b.Problems, func(p cluster.Problem) bool { return p.Code == cluster.CannotWrite }); at >= 0 {
				all = append(all, cluster.Bulletin{FrontEnd: id, Age: b.Age, Problems: b.Problems[at : at+1]})
			}
		}
	}
	return all
}

// remember returns the newest bulletin of each front end in heard. It adds the permanent front ends that are only in
// known, the result of the previous call, and increases their ages by elapsed.
//
// A permanent front end is one that is expected to keep running. New nodes have never heard from one that is down.
// It must still be reported.
//
// Neither this list nor those of the nodes are replicated. A front end that is down is therefore forgotten after all,
// once most nodes have been replaced and all other front ends have restarted.
func remember(heard, known []cluster.Bulletin, elapsed time.Duration) []cluster.Bulletin {
	newest := newestOfEach(heard)
	for _, b := range known {
		// The limit keeps front ends that are long gone from filling the memory.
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

// ownBulletin returns this front end's bulletin. ofCluster has the problems that it has observed, but that concern the
// cluster as a whole.
func (c *Checker) ownBulletin() (own cluster.Bulletin, ofCluster []cluster.Problem) {
	if c.Bulletin != nil {
		own = c.Bulletin()
	}
	cannotWrite := c.writeProblems()
	own.Problems = slices.Concat(cannotWrite, c.rollbackProblems(), own.Problems)

	if observe := c.observer.Load(); observe != nil {
		for _, problem := range (*observe)(cannotWrite == nil) {
			if problem.Code == cluster.RepeatedOutages { // not posted, because each front end observes them itself
				ofCluster = append(ofCluster, problem)
			} else {
				own.Problems = append(own.Problems, problem)
			}
		}
	}
	return own, ofCluster
}

// frontEnds returns the front ends that have problems. own is the bulletin of this one.
func (c *Checker) frontEnds(own cluster.Bulletin) []cluster.FrontEndView {
	own.FrontEnd = c.FrontEnd
	// A detail may quote another server, such as a certificate authority, so it is reduced to one line of limited
	// length.
	for i, problem := range own.Problems {
		own.Problems[i].Detail = safetext.OneLine(problem.Detail, safetext.MaxDetailBytes)
	}

	all := []cluster.Bulletin{own}
	if heard := c.heard.Load(); heard != nil {
		all = append(all, *heard...)
	}
	return assessFrontEnds(all, c.RevokedBefore())
}

// assessFrontEnds returns the front ends that have problems, according to the newest bulletin of each in all.
// revokedBefore has the revocations, by subject.
func assessFrontEnds(all []cluster.Bulletin, revokedBefore map[string]time.Time) (views []cluster.FrontEndView) {
	newest := newestOfEach(all)
	running := slices.DeleteFunc(slices.Collect(maps.Values(newest)), isSilent)

	for _, id := range slices.Sorted(maps.Keys(newest)) {
		b := newest[id]
		// An operator retires a front end by revoking it. That counts only if the revocation is later than the last
		// bulletin, with a tolerance of maxSilence. A front end that has run since then must have got a new
		// certificate.
		isRetired := time.Since(revokedBefore["frontend/"+id]) < b.Age+maxSilence

		var problems []cluster.Problem
		switch {
		case !isSilent(b):
			problems = slices.Concat(b.Problems, keyProblems(b, running))
		case b.IsPermanent && !isRetired:
			problems = append(problems, cluster.Problemf(cluster.Unreachable,
				"Most nodes have not heard from this front end for %v. "+
					"Start it, or remove its address from DNS: until then, clients are delayed and certificates may not renew. "+
					"If it is gone permanently, revoke frontend/%s.", b.Age.Round(time.Second), id))
		}
		if len(problems) > 0 {
			views = append(views, cluster.FrontEndView{ID: id, Problems: cluster.NewProblems(problems...)})
		}
	}
	return views
}

// isSilent reports whether b is so old that its front end counts as down.
func isSilent(b cluster.Bulletin) bool { return b.Age > maxSilence }

// keyProblems compares the token-signing keys in own with those of all running front ends, and its ACME account with
// those of the running front ends for the same domain.
func keyProblems(own cluster.Bulletin, running []cluster.Bulletin) (problems []cluster.Problem) {
	tokenKeys, accounts := map[string]string{}, map[string]string{}
	for _, b := range running {
		tokenKeys[b.FrontEnd] = b.TokenKeys
		if b.Domain == own.Domain {
			accounts[b.FrontEnd] = b.Account
		}
	}

	if others := trouble.DifferingKeys(own.TokenKeys, tokenKeys); others != "" {
		problems = append(problems, cluster.Problemf(cluster.KeysDiffer, "Its token keys differ from those of %s, so a "+
			"sign-in may work on only some servers. Copy the same tokens*.pub files to every server.", others))
	}
	if others := trouble.DifferingKeys(own.Account, accounts); others != "" {
		problems = append(problems, cluster.Problemf(cluster.KeysDiffer, "Its ACME account differs from that of %s, so "+
			"certificates may not renew. Copy account.key from there into its --acme-dir, and restart it.", others))
	}
	return problems
}

// clusterProblems returns the problems that belong to the cluster as a whole, and not to one server.
func clusterProblems(nodes []cluster.NodeView) cluster.Problems {
	if trouble.Members(nodes) != 2 {
		return cluster.Problems{}
	}
	return cluster.NewProblems(cluster.Problemf(cluster.TwoServers, "Two servers are less safe than one: losing either "+
		"stops sales. Add a third with demsd join or demsctl cluster add. If one is permanently lost, see demsd go-alone --help."))
}
