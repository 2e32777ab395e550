// Package target controls the processes of a cluster for drills: it kills, stops and restarts them,
// and repairs afterwards what it broke. It knows clusters of `demsd dev` (Dev) and of
// containers that compose brought up (Compose). It touches no process that does not belong to the
// cluster, asks nothing of front ends, and starts no goroutine.
package target

import (
	"context"
	"errors"
	"fmt"

	"dems/cluster"
)

// Action is an action on a node's process.
type Action string

const (
	Kill    Action = "kill"    // ends its process without warning
	Start   Action = "start"   // starts it after Kill; it need not have caught up yet
	Restart Action = "restart" // asks its process to end, and starts another one
	Pause   Action = "pause"   // stops its process without ending it
	Resume  Action = "resume"  // continues its process after Pause
)

// Cluster is the processes of a cluster. It is safe for concurrent use.
type Cluster interface {
	Description() string // for people
	Nodes() []cluster.NodeID
	// Serves returns an error if the endpoints lead to another cluster.
	Serves(endpoints []string) error
	// Do returns when the action is done, or when ctx ends.
	Do(ctx context.Context, action Action, id cluster.NodeID) error
	// Heal repairs as much as it can of what actions broke, even if they failed.
	Heal(ctx context.Context) error
}

// heal resumes and starts every node. Starting a node that is running has no effect.
func heal(ctx context.Context, c Cluster) error {
	var problems []error
	for _, id := range c.Nodes() {
		_ = c.Do(ctx, Resume, id) // it fails where nothing was stopped
	}
	for _, id := range c.Nodes() {
		problems = append(problems, c.Do(ctx, Start, id))
	}
	return errors.Join(problems...)
}

func unknownNode(id cluster.NodeID, nodes []cluster.NodeID) error {
	return fmt.Errorf("there is no node %q; the nodes are %v", id, nodes)
}
