package trouble

import (
	"slices"
	"time"

	"dems/cluster"
)

const (
	// restartPatience is how long a server may be down until that calls somebody.
	restartPatience = 5 * time.Minute
	// outagePatience replaces it while most of several nodes are silent. Sales have stopped then, which no restart of one
	// server explains.
	outagePatience = time.Minute
)

// Alarm decides whether to call somebody. The zero value is ready to use, by one goroutine at a time.
type Alarm struct {
	downSince map[string]time.Time // by server
	lostSince time.Time            // of the majority; zero while one answers
}

// Note takes the status at now, and reports whether it has trouble that is not just a restart. It has to be called every
// few seconds, so that it can tell a long absence from two short ones.
func (a *Alarm) Note(status cluster.Status, now time.Time) (isRaised bool) {
	isOfRestart := func(p cluster.Problem) bool { return slices.Contains(ofRestarts, p.Code) }

	downSince := map[string]time.Time{}
	for _, s := range serversOf(status) {
		since, wasDown := a.downSince[s.name]
		if !wasDown {
			since = now
		}

		// A node that keeps crashing answers now and then. Its time goes on until it is healthy.
		isDown := slices.ContainsFunc(s.problems, isOfRestart)
		if isDown || wasDown && !s.isHealthy {
			downSince[s.name] = since
		}

		isLate := isDown && now.Sub(since) > restartPatience
		if isLate || wordsFor(slices.DeleteFunc(s.problems, isOfRestart)) != nil {
			isRaised = true
		}
	}
	a.downSince = downSince

	if !isMostlySilent(status.Nodes) {
		a.lostSince = time.Time{}
		return isRaised
	}
	if a.lostSince.IsZero() {
		a.lostSince = now
	}
	return isRaised || now.Sub(a.lostSince) > outagePatience
}

func isMostlySilent(nodes []cluster.NodeView) bool {
	silent := 0
	for _, node := range nodes {
		if node.Problems.Has(cluster.Unreachable) {
			silent++
		}
	}
	return silent > 1 && 2*silent > len(nodes)
}
