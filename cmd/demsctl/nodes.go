package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
)

func clusterAddCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "add ID HOST:PORT",
		Short: "Add a node",
		Long: `Add a node to the cluster. HOST:PORT is the UDP address at which the other servers can reach it. You
can start the node before or after running this command. It needs an empty data directory, and its
--peers flag must list both the node itself and the current members.

The node joins as a non-voting member, and becomes a voting member once its data has been verified.
The command waits for this, and shows its progress on standard error.

If the wait is cut short by --wait-timeout or a signal, the exit status is 4 and the request to add
the node remains pending. Run the command again to keep waiting, or withdraw the request with
"cluster remove".`,
		Example: `  demsctl cluster add n4 10.0.0.4:7000
  demsctl cluster add n4 10.0.0.4:7000 --wait=false`,
	}
	patience := addPatience(command, "wait until the node is a voting member")

	command.RunE = func(command *cobra.Command, arguments []string) error {
		if err := patience.check(); err != nil {
			return err
		}

		id := nodeID(arguments[0])
		var before *client.ClusterView
		check := func(change *cluster.Change, view *client.ClusterView) error {
			before = view
			return checkAdd(change, nodeOf(view, id))
		}
		api, accepted, err := putNode(p, command.Context(), id, arguments[1], check)
		if err != nil {
			return err
		}

		noteSoleFounder(p, before)
		if !patience.wait {
			noteTwoVoters(p, command.Context(), api, id)
			return p.Emit(accepted.Body, func(page io.Writer) {
				fmt.Fprintf(page, "Accepted: %s is being added\n", id)
			})
		}

		ctx, cancel := context.WithTimeout(command.Context(), patience.limit)
		defer cancel()
		node, err := awaitJoined(p, ctx, api, accepted)
		if err != nil {
			return err
		}

		noteTwoVoters(p, ctx, api, id)
		return p.EmitValue(node, func(page io.Writer) {
			fmt.Fprintf(page, "Added: %s is %s\n", id, describeNode(node))
		})
	}
	return command
}

// noteSoleFounder prints a warning if a node was added to a single-node cluster. If the original node still lists only
// itself and loses its data, no peer can tell it that the cluster exists, and it bootstraps a new one.
func noteSoleFounder(p *cli.Program, before *client.ClusterView) {
	if before != nil && len(before.Nodes) == 1 {
		p.Note(fmt.Sprintf("list all members in the --peers of %s and in the --nodes of the front ends, unless "+
			"they use --members-file, as the Debian package does. Otherwise, a node that lists only itself will "+
			"bootstrap a new, empty cluster if it loses its data directory and its members file.", before.Nodes[0].ID))
	}
}

func clusterMoveCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "move NODE HOST:PORT",
		Short: "Change a node's address",
		Long: `Change a node's address. Stop the node first. You can start it at the new address, with its existing
data directory, either before or after running this command. The other nodes and the front ends
switch to the new address automatically.`,
		Example: "  demsctl cluster move n2 10.0.1.2:7000",
		RunE: func(command *cobra.Command, arguments []string) error {
			_, moved, err := putNode(p, command.Context(), nodeID(arguments[0]), arguments[1], checkMove)
			if err != nil {
				return err
			}

			return p.Emit(moved.Body, func(page io.Writer) {
				fmt.Fprintf(page, "Moved: %s has the address %s\n", moved.Node, moved.Address)
			})
		},
	}
}

func nodeID(argument string) cluster.NodeID { return cluster.NodeID(strings.ToLower(argument)) }

// putNode adds the node id at address, or moves it there. The API uses one route for both, so a mistyped ID could turn
// one into the other. To prevent that, check is first called with the current cluster status.
func putNode(p *cli.Program, ctx context.Context, id cluster.NodeID, address string,
	check func(*cluster.Change, *client.ClusterView) error) (*client.Client, *client.NodeChange, error) {
	change := cluster.Change{Kind: cluster.PutNode, Node: id, Address: address}
	if err := change.Check(); err != nil {
		return nil, nil, err
	}
	api, err := p.Connect()
	if err != nil {
		return nil, nil, err
	}

	// This read brings the front end's list of members up to date, so that the status below is current.
	if _, err := api.Registry(ctx); err != nil {
		return nil, nil, err
	}
	view, err := api.ClusterStatus(ctx)
	if err == nil {
		err = check(&change, view)
	}
	if err != nil {
		return nil, nil, err
	}

	accepted, err := api.PutNode(ctx, id, address)
	return api, accepted, err
}

// checkAdd allows adding a new node, running the same command again, or correcting the address of a node that has not
// joined yet. node is the existing node with that ID, or nil.
func checkAdd(change *cluster.Change, node *cluster.NodeView) error {
	if node == nil || node.Address == change.Address || node.Phase == cluster.Joining && node.Suffrage == cluster.None {
		return nil
	}
	return cli.Failuref(dems.UnsafeChange, "The ID %s is taken by the member at %s. Give the new node another ID, or "+
		"move that member with demsctl cluster move %s %s.", node.ID, node.Address, node.ID, change.Address)
}

func checkMove(change *cluster.Change, view *client.ClusterView) error {
	if nodeOf(view, change.Node) != nil {
		return nil
	}
	return cli.Failuref(dems.NotFound,
		"There is no node %s. Use demsctl cluster status to list the nodes, "+
			"or demsctl cluster add to add one.", change.Node)
}

// awaitJoined waits until the added node is a healthy voting member, and returns its status.
func awaitJoined(p *cli.Program, ctx context.Context, api *client.Client,
	added *client.NodeChange) (*cluster.NodeView, error) {
	id, progress := added.Node, p.NewProgress()
	wayOut := fmt.Sprintf("Start %s at %s with an empty data directory, a certificate for this cluster and the "+
		"current members in --peers. To withdraw the request instead, run demsctl cluster remove %s --yes.", id, added.Address, id)

	for node, err := range watchNode(ctx, api, id) {
		switch {
		case err != nil:
			return nil, err
		case node == nil || node.Phase == cluster.Leaving:
			return nil, cli.Failuref(dems.NotFound, "%s was removed in the meantime; demsctl incidents shows by "+
				"whom.", id)
		case node.Phase == cluster.Joined && node.State == cluster.Healthy:
			return node, nil
		case isOfAnotherCluster(node):
			return nil, cli.Failuref(dems.UnsafeChange, "The node at %s belongs to another cluster. %s",
				node.Address, wayOut)
		case node.Suffrage != cluster.None:
			wayOut = "This continues in the background; check demsctl cluster status."
		}
		progress.Show(describeProgress(node))
	}
	return nil, cli.Failuref(dems.Indeterminate, "%s is not a healthy voting member yet. %s %s", id, progress.Last, wayOut)
}

func isOfAnotherCluster(node *cluster.NodeView) bool {
	return slices.ContainsFunc(node.Problems.All(), func(problem cluster.Problem) bool {
		return problem.Code == cluster.Unreachable && strings.Contains(problem.Detail, "another cluster")
	})
}
