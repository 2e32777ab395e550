package gate

import (
	"slices"
	"strings"
	"time"

	"dems/cluster"
	"dems/internal/trouble"
)

// senders records which processes post the bulletins of one front end ID. A process is known by its network address.
// The value is immutable.
type senders struct {
	recent     []sender  // those of the last silenceThreshold, the latest last
	overlapped time.Time // when two of them were last found to run at the same time
}

type sender struct {
	address string
	at      time.Time
}

// with returns s after a bulletin from address. isPermanent says that this bulletin or the previous one is from a
// permanent front end. Other front ends, such as the replicas of a container, may share an ID: nobody is told when one of
// them stops anyway.
func (s senders) with(address string, isPermanent bool) senders {
	recent := slices.DeleteFunc(slices.Clone(s.recent), func(old sender) bool { return time.Since(old.at) > silenceThreshold })

	// After a restart, the address changes once. If it changes back, the earlier process is still running.
	if at := slices.IndexFunc(recent, func(old sender) bool { return old.address == address }); at >= 0 {
		if at < len(recent)-1 && isPermanent {
			s.overlapped = time.Now()
		}
		recent = slices.Delete(recent, at, at+1)
	}
	s.recent = append(recent, sender{address, time.Now()})
	return s
}

// BulletinProblems returns the problems that follow from the bulletins of the running front ends, and that no front end
// can see for itself.
func (g *Gate) BulletinProblems() []cluster.Problem {
	ownKeys := ""
	if verifier := g.Authority.Verifier; verifier != nil {
		ownKeys = verifier.KeysDigest()
	}
	return g.board.problems(ownKeys)
}

// problems implements BulletinProblems. ownKeys is the digest of this node's token keys, or "" if it has none.
func (b *board) problems(ownKeys string) (problems []cluster.Problem) {
	b.mu.Lock()
	defer b.mu.Unlock()

	keys := map[string]string{"": ownKeys} // no front end has the empty ID
	var duplicates []string
	for _, p := range b.posted {
		if time.Since(p.at) <= silenceThreshold {
			keys[p.FrontEnd] = p.TokenKeys
		}
		if time.Since(p.senders.overlapped) <= silenceThreshold {
			duplicates = append(duplicates, p.FrontEnd)
		}
	}

	if others := trouble.DifferingKeys(ownKeys, keys); others != "" {
		problems = append(problems, cluster.Problemf(cluster.KeysDiffer, "Its token keys differ from those of %s, so "+
			"backups, revocations and changes to the cluster may fail. Copy the same tokens*.pub files to every node and "+
			"front end.", others))
	}
	if len(duplicates) > 0 {
		slices.Sort(duplicates)
		problems = append(problems, cluster.Problemf(cluster.DuplicateID, "Several running front ends have the ID %s, so "+
			"the status cannot show when one of them fails. Give each its own --id and certificate, or stop all but one.",
			strings.Join(duplicates, " or ")))
	}
	return problems
}

// HasStoppedFrontEnd reports whether a running front end has stopped sales, because it has proof of a rollback.
func (g *Gate) HasStoppedFrontEnd() bool {
	g.board.mu.Lock()
	defer g.board.mu.Unlock()

	isStopped := func(p cluster.Problem) bool { return p.Code == cluster.SalesStopped }
	return slices.ContainsFunc(g.board.posted, func(p posted) bool {
		return time.Since(p.at) <= silenceThreshold && slices.ContainsFunc(p.Problems, isStopped)
	})
}
