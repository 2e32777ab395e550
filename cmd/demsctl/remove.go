package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/internal/wait"
)

const (
	// removalInterval is the pause before retrying a rejected removal. Every attempt adds a line to the audit trail.
	removalInterval = time.Second
	// unexplainedRefusals is how many times a rejected removal is retried although the cluster status shows no
	// obstacle. The nodes may have caught up between the rejection and the status request.
	unexplainedRefusals = 3
)

func clusterRemoveCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "remove NODE --yes",
		Short: "Permanently remove a node",
		Long: `Permanently remove a node from the cluster. The other nodes first verify their copies of the
history. If the node to be removed is the leader, another node takes over. The removed node then
stops, and leaves its data directory in place. Its ID can never be used again.

If the node was added but never joined, this command withdraws the request to add it. To cancel a
pending removal, run "cluster add" with the node's ID and address.

A node can be removed only if a majority of the remaining nodes are healthy and have the complete
history. If some of them are still catching up or fetching history, the command waits for them. It
exits with status 1 if they are not ready within --wait-timeout.

Once the removal has started, the command waits for it to finish. If that wait is cut short, the
exit status is 4 and the removal continues in the background.`,
		Example: "  demsctl cluster remove n1 --yes",
	}
	yes := command.Flags().Bool("yes", false, "confirm that you want to remove the node permanently")
	patience := addPatience(command, "wait until it is safe to remove the node, and then until it has been removed")

	command.RunE = func(command *cobra.Command, arguments []string) error {
		id := nodeID(arguments[0])
		if !*yes {
			return fmt.Errorf("nothing was changed: pass --yes to confirm that you want to permanently remove %.40q", id)
		}
		if err := patience.check(); err != nil {
			return err
		}
		api, err := p.Connect()
		if err != nil {
			return err
		}
		if patience.wait {
			return remove(p, command.Context(), api, id, patience.limit)
		}

		accepted, err := api.RemoveNode(command.Context(), id)
		if err != nil {
			return explainUnknownNode(err, id)
		}

		noteTwoVoters(p, command.Context(), api, id)
		return p.Emit(accepted.Body, func(page io.Writer) { fmt.Fprintf(page, "Accepted: %s is being removed\n", id) })
	}
	return command
}

// remove removes the node id as soon as that is safe, and waits until it is gone.
func remove(p *cli.Program, ctx context.Context, api *client.Client, id cluster.NodeID, limit time.Duration) error {
	// limit applies only to waiting. RemoveNode gets ctx instead, because interrupting it would leave its outcome
	// unknown.
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	progress := p.NewProgress()

	_, err := api.RemoveNode(ctx, id)
	for unexplained := 0; dems.CodeOf(err) == dems.UnsafeChange; {
		view, failed := api.ClusterStatus(waiting)
		if failed != nil {
			return err
		}

		awaited, helps := awaitedForRemoval(view, id)
		if len(awaited) == 0 {
			unexplained++
		} else if helps {
			progress.Show(fmt.Sprintf("waiting for %s to catch up and fetch "+
				"the complete history.", strings.Join(awaited, ", ")))
		}
		if !helps || unexplained > unexplainedRefusals || !wait.For(waiting, removalInterval) {
			return err
		}
		_, err = api.RemoveNode(ctx, id)
	}
	if err != nil {
		return explainUnknownNode(err, id)
	}

	for node, err := range watchNode(waiting, api, id) {
		switch {
		case err != nil:
			return err
		case node == nil:
			noteTwoVoters(p, waiting, api, id)
			return p.EmitValue(client.NodeChange{Outcome: "removed", Node: id}, func(page io.Writer) {
				fmt.Fprintf(page, "Removed: %s\n", id)
			})
		}
		progress.Show(describeProgress(node))
	}
	return cli.Failuref(dems.Indeterminate,
		"%s has not been removed yet. %s The removal continues in the "+
			"background; check demsctl cluster status.", id, progress.Last)
}

// explainUnknownNode rewords a NotFound error to suggest a demsctl command, where the front end suggests an API route.
func explainUnknownNode(err error, id cluster.NodeID) error {
	if dems.CodeOf(err) != dems.NotFound {
		return err
	}
	return cli.Failuref(dems.NotFound, "There is no node %s; demsctl cluster status lists the nodes.", id)
}

// awaitedForRemoval returns the voters other than id that are catching up or fetching history. helps reports whether
// waiting can make the removal safe: no other membership change is in progress, and a majority will be healthy once
// they have finished. That is only a forecast; the leader decides what is safe.
func awaitedForRemoval(view *client.ClusterView, id cluster.NodeID) (awaited []string, helps bool) {
	voters, fit := 0, 0
	for _, node := range view.Nodes {
		if node.ID == id {
			continue
		}
		if node.Phase != cluster.Joined || node.State == cluster.Replacing {
			return nil, false
		}
		if node.Suffrage != cluster.Voter {
			continue
		}

		voters++
		switch {
		case node.State != cluster.Incorrect && isCatchingUp(&node):
			awaited = append(awaited, string(node.ID))
			fit++
		case node.State == cluster.Healthy:
			fit++
		}
	}
	return awaited, 2*fit > voters
}

// isCatchingUp reports whether a node lacks entries or history, and nothing keeps it from getting them.
func isCatchingUp(node *cluster.NodeView) bool {
	has := func(codes ...cluster.ProblemCode) bool {
		return slices.ContainsFunc(node.Problems.All(), func(p cluster.Problem) bool {
			return slices.Contains(codes, p.Code)
		})
	}
	return has(cluster.CatchingUp, cluster.HistoryMissing, cluster.NoLeader) &&
		!has(cluster.Unreachable, cluster.NoProgress, cluster.CutOff, cluster.CertificateExpired)
}
