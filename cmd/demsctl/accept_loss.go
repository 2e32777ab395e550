package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
)

func clusterAcceptLossCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "accept-loss --yes",
		Short: "Resume sales after a rollback, without the lost changes",
		Long: `Give up the changes that the cluster has lost because its disks were rolled back, and resume sales and
email on every server. To get those changes back instead, follow docs/operating/rolled-back-server.md.

The lost tickets stay invalid, and their seats go on sale again. Lost refunds, revocations and
erasures stay undone, so repeat them.

The cluster skips the lost ticket numbers, so that a refund for a lost ticket cannot cancel one that
is sold from now on. That needs feature level 11, so a cluster at a lower level is first upgraded, as
by demsctl cluster upgrade.

Without --yes, the command changes nothing, and exits with status 2.`,
		Example: "  demsctl cluster accept-loss --yes",
	}
	yes := command.Flags().Bool("yes", false, "confirm that the seats of the lost tickets may be sold again")

	command.RunE = func(command *cobra.Command, _ []string) error {
		if !*yes {
			return errors.New("nothing was changed: confirm with --yes that the seats of the lost tickets may be sold again. " +
				"A cluster below feature level 11 is also upgraded, which cannot be undone")
		}

		accept := func(api *client.Client, ctx context.Context) (*client.LossAccepted, error) {
			return acceptLoss(ctx, p, api)
		}
		return cli.Show(p, accept, func(page io.Writer, _ *client.LossAccepted) {
			fmt.Fprintln(page, "Accepted: sales and email continue without the lost changes")
			fmt.Fprintln(page, "Next: repeat the sales, refunds, revocations and erasures that were lost")
		})(command, nil)
	}
	return command
}

// acceptLoss accepts the loss, and first raises the feature level if it is too low for that.
func acceptLoss(ctx context.Context, p *cli.Program, api *client.Client) (*client.LossAccepted, error) {
	accepted, err := api.AcceptLoss(ctx)
	if !errors.Is(err, dems.UpgradeRequired) {
		return accepted, err
	}

	change := cluster.Change{Kind: cluster.AcceptLoss}
	upgraded, err := api.UpgradeClusterTo(ctx, change.Needs())
	if err != nil {
		fmt.Fprintln(p.Stderr, "demsctl: to accept the loss, the cluster must first be upgraded; start, upgrade or remove any "+
			"server that blocks that, and then run this command again")
		return nil, err
	}
	fmt.Fprintf(p.Stderr, "demsctl: the cluster was upgraded to feature level %d\n", upgraded.Level)
	return api.AcceptLoss(ctx)
}
