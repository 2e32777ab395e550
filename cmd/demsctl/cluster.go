package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/internal/trouble"
)

func registryCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:     "registry",
		Short:   "Show the registered cities, nodes and front ends",
		Example: "  demsctl registry",
		RunE: cli.Show(p, (*client.Client).Registry, func(page io.Writer, view *client.RegistryView) {
			writeCities(page, view)
			fmt.Fprintln(page, "\nSERVER\tADDRESS\tVERSION")
			for _, server := range append(view.Nodes, view.FrontEnds...) {
				fmt.Fprintf(page, "%s\t%s\t%s\n", server.ID, server.Address, server.Version)
			}
		}),
	}
}

func clusterCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:     "cluster",
		Short:   "Show the cluster status, upgrade the cluster and manage its nodes",
		Example: "  demsctl cluster status",
	}
	command.AddCommand(clusterStatusCommand(p), &cobra.Command{
		Use:   "transfer [NODE]",
		Short: "Make another node the leader",
		Long: `Make NODE the leader of the cluster. If you omit NODE, the cluster chooses one of the other nodes.
Writes pause for a few milliseconds during the handover. If the leader is too faulty to hand over, the
other nodes elect a new one without it.

If the node is not responding, is lagging behind, has been deposed, or is being removed or replaced, the
command exits with status 1 and the leader does not change. Exit status 4 means that the node may still
take over, so check "demsctl cluster status" before you run the command again.`,
		Example: "  demsctl cluster transfer n2",
		RunE: func(command *cobra.Command, arguments []string) error {
			to := nodeID(strings.Join(arguments, "")) // at most one
			return cli.Show(p, func(api *client.Client, ctx context.Context) (*client.Transferred, error) {
				return api.TransferLeadership(ctx, to)
			}, func(page io.Writer, transferred *client.Transferred) {
				fmt.Fprintf(page, "Leader: %s\n", transferred.Leader)
			})(command, nil)
		},
	}, clusterReplaceCommand(p))
	command.AddCommand(clusterUpgradeCommand(p), clusterAddCommand(p), clusterMoveCommand(p),
		clusterRemoveCommand(p), clusterAcceptLossCommand(p))
	return command
}

func clusterStatusCommand(p *cli.Program) *cobra.Command {
	var checks bool
	command := &cobra.Command{
		Use:     "status",
		Short:   "Show the leader, the feature level, and each server's state and problems",
		Example: "  demsctl cluster status",
		RunE: func(command *cobra.Command, _ []string) error {
			var troubles []string
			err := cli.Show(p, func(api *client.Client, ctx context.Context) (*client.ClusterView, error) {
				view, err := api.ClusterStatus(ctx)
				// A manager can't see the status, but can get a summary. Only the error's text reveals the token's
				// role.
				if errors.Is(err, dems.ForbiddenRole) && strings.Contains(err.Error(), "manager") {
					noteTrouble(p, ctx, api)
				}
				if err == nil {
					troubles = trouble.Words(view.Status)
				}
				return view, err
			}, func(page io.Writer, view *client.ClusterView) {
				writeCluster(page, view)
				noteUnconfirmed(p, view)
			})(command, nil)

			if err == nil && checks && troubles != nil {
				return fmt.Errorf("the check has %w", &cli.VerdictError{Objections: troubles})
			}
			return err
		},
	}
	command.Flags().BoolVar(&checks, "check", false,
		"exit with status 1 if there is a problem that makes /healthz/all fail, or that would do so if it lasted")
	return command
}

func writeCluster(page io.Writer, view *client.ClusterView) {
	fmt.Fprintf(page, "Leader: %s, term %d\n\n", cmp.Or(view.Leader, "none known"), view.Term)
	fmt.Fprintln(page, "NODE\tINCARNATION\tSTATE\tSUFFRAGE\tAPPLIED\tDIGEST\tSTRIKES")
	for _, node := range view.Nodes {
		fmt.Fprintf(page, "%s\t%d\t%s\t%s\t%d\t%.12s\t%d\n", nodeLabel(&node), node.Incarnation, node.State,
			node.Suffrage, node.Applied, node.Digest, node.Strikes)
	}

	heading := "\nProblems:\n"
	list := func(whose string, problems cluster.Problems) {
		for _, problem := range problems.All() {
			head := fmt.Sprintf("  %s: %s: ", whose, problem.Code)
			fmt.Fprintln(page, heading+cli.Fold(head, problem.Detail))
			heading = ""
		}
	}
	for _, node := range view.Nodes {
		list(nodeLabel(&node), node.Problems)
	}
	for _, frontEnd := range view.FrontEnds {
		list(frontEnd.ID, frontEnd.Problems)
	}
	list("cluster", view.Problems)
	for _, note := range view.Notes {
		fmt.Fprintln(page, "\n"+cli.Fold("Note: ", note))
	}

	writeLevel(page, view)
	for _, node := range view.Nodes {
		if node.Phase != "" {
			fmt.Fprintf(page, "  %s:\t%s\tat %s\n", node.ID, node.Phase, node.Address)
		}
	}
}

// nodeLabel returns node's ID, or its address if it has never responded.
func nodeLabel(node *cluster.NodeView) string { return cmp.Or(string(node.ID), node.Address, "?") }
