package quorum

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
)

// RaiseBlocked returns the rejection of a request to raise the cluster to the level to. Each of reasons describes a
// server that prevents it.
func RaiseBlocked(to cluster.Level, reasons ...string) cluster.Changed {
	return cluster.Refusef(dems.UpgradeBlocked,
		"The feature level cannot be raised to %d: %s. Every node and front end must run a version that supports it.",
		to, strings.Join(reasons, "; "))
}

// LevelNeverFalls returns the rejection of a request for the level to, which is lower than the cluster's level,
// present.
func LevelNeverFalls(present, to cluster.Level) cluster.Changed {
	return cluster.Refusef(dems.UpgradeBlocked, "The cluster is at level %d and cannot be downgraded to level %d.",
		present, to)
}

// checkRaise decides on an operator's request for the level to.
//
// A raise can skip levels. To clients, it makes no difference whether the cluster went through the levels in between.
func (v *View) checkRaise(to cluster.Level) cluster.Changed {
	if to < v.Topology.Level {
		return LevelNeverFalls(v.Topology.Level, to)
	}
	if to == v.Topology.Level {
		return cluster.Changed{}
	}

	var reasons []string
	for _, obstacle := range v.raiseObstacles(to) {
		reasons = append(reasons, obstacle.Detail)
	}
	if len(reasons) > 0 {
		return RaiseBlocked(to, reasons...)
	}
	return cluster.Changed{}
}

// raiseObstacles requires every node, and every front end that is connected to one, to report now that it supports the
// level to. The versions that servers have registered in the replicated state are not used, because a server may have
// been downgraded since it registered.
func (v *View) raiseObstacles(to cluster.Level) (obstacles []cluster.Obstacle) {
	var frontEnds []string
	for _, id := range v.Nodes() {
		status := v.statusOf(id)
		_, isAmongStatuses := v.Statuses[id]
		answers := isAmongStatuses || id == v.Self

		isMember := v.member(id).ID != ""
		switch {
		case answers && status.MaxLevel < to:
			obstacles = append(obstacles, nodeObstacle(cluster.OlderVersion, id, fmt.Sprintf("runs version %.64q", status.Version)))
		// A node that is out of the configuration, such as a quarantined one, does not have to respond.
		case isMember && !answers:
			obstacles = append(obstacles, nodeObstacle(cluster.SilentNode, id, "does not respond"))
		// It may have lost its data, so the cluster is not whole.
		case isMember && status.Fresh:
			obstacles = append(obstacles, nodeObstacle(cluster.EmptyNode, id, "has an empty data directory"))
		}

		for _, frontEnd := range status.Older {
			if frontEnd.Level < to {
				frontEnds = append(frontEnds, frontEnd.Name)
			}
		}
	}

	slices.Sort(frontEnds)
	for _, name := range slices.Compact(frontEnds) {
		obstacles = append(obstacles, cluster.Obstacle{
			Code: cluster.OlderVersion, Server: name, Detail: fmt.Sprintf("front end %s runs an older version", name),
		})
	}
	return obstacles
}

func nodeObstacle(code cluster.ObstacleCode, id cluster.NodeID, predicate string) cluster.Obstacle {
	return cluster.Obstacle{Code: code, Server: string(id), Detail: fmt.Sprintf("node %s %s", id, predicate)}
}

// HasOlderServer reports whether a node or a front end is running a version that does not support the level to.
func (v *View) HasOlderServer(to cluster.Level) bool {
	return slices.ContainsFunc(v.raiseObstacles(to), func(o cluster.Obstacle) bool { return o.Code == cluster.OlderVersion })
}

// PlanRaise returns when the cluster will raise itself to the level to, and whether the leader should propose that now.
//
// Every member must have finished its own count, and not just a majority. A node may be the only one to know that it
// was downgraded. It follows that a node which lies about its count can postpone the raise, but not bring it forward.
func (v *View) PlanRaise(to cluster.Level) (plan cluster.PlannedRaise, isDue bool) {
	obstacles := v.raiseObstacles(to)
	var idle []cluster.Obstacle
	var latest time.Time
	isDue = len(v.Members) > 0
	for _, member := range v.Members {
		status := v.statusOf(member.ID)
		countdown := status.Countdown
		switch {
		case status.MaxLevel < to: // it is silent or older, so obstacles lists it already
		case countdown.Allows < to:
			obstacles = append(obstacles, nodeObstacle(cluster.HeldBack, member.ID,
				fmt.Sprintf("runs with --level %d", countdown.Allows)))
		case countdown.Ends.IsZero():
			idle = append(idle, nodeObstacle(cluster.NotCounting, member.ID,
				"is not counting the days, because it has just started or the nodes' clocks disagree"))
		case countdown.Ends.After(latest):
			latest = countdown.Ends
		}
		isDue = isDue && countdown.IsOver
	}

	// An older server or a lost majority also keeps the nodes from counting, and is the more useful explanation.
	if len(obstacles) == 0 {
		obstacles = idle
	}
	if len(obstacles) > 0 {
		return cluster.PlannedRaise{Level: to, Obstacles: obstacles}, false
	}
	return cluster.PlannedRaise{Level: to, At: latest}, isDue
}
