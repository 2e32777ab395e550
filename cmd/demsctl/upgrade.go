package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dems/client"
	"dems/cluster"
	"dems/cmd/demsctl/internal/cli"
	"dems/internal/feature"
)

// upgradeCaveats returns what an operator has to know of a raise to a level.
func upgradeCaveats(level cluster.Level) string {
	caveats := fmt.Sprintf(`This is one way: at level %d, servers before version 0.%[1]d.0 cannot run in the cluster.
REST clients keep working, with these exceptions:
  - an old demsctl snapshot save cannot verify a level-%[1]d backup, and may save none
  - old Go clients show new error codes as internal`, level)

	if feature.Has(level, feature.Catalogue) {
		caveats += `
  - Go clients and demsctl before 0.3.0 miss own IDs and types in lists and exports, and their relays stop at them`
	}
	if feature.Has(level, feature.Seating) {
		caveats += `
  - Go clients and demsctl of version 0.3.0 show no places, and get no export with a plan above 64 KiB
  - from level 4 on, tickets that a removal moves keep their numbers: read the field tickets of a change, and do not count up from ticket`
	}
	if feature.Has(level, feature.StatedCapacity) {
		caveats += `
  - from level 6 on, a capacity from before the raise no longer follows the categories; event add --capacity auto changes that
Check the plans that version 0.5.0 has read from pretix's editor: they may be mirrored.`
	}
	return caveats
}

func clusterUpgradeCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "upgrade --yes",
		Short: "Raise the cluster's level, once every server runs the new version",
		Long: `Raise the cluster's level to the highest one, or to that of --to. The level decides which features
the cluster has. Every node and front end must be running and support the level; a refusal names the
server that does not.

` + upgradeCaveats(cluster.MaxLevel),
		Example: "  demsctl cluster upgrade --yes\n  demsctl cluster upgrade --yes --to 2",
	}
	yes := command.Flags().Bool("yes", false, "confirm that there is no way back")
	to := command.Flags().Uint8("to", 0, "the level (default: the highest that the front end knows)")

	command.RunE = func(command *cobra.Command, _ []string) error {
		if !*yes {
			level := cmp.Or(cluster.Level(*to), cluster.MaxLevel)
			return errors.New("nothing was changed: confirm the upgrade with --yes.\n" + upgradeCaveats(level))
		}

		upgrade := (*client.Client).UpgradeCluster
		if command.Flags().Changed("to") {
			upgrade = func(api *client.Client, ctx context.Context) (*client.Upgraded, error) {
				return api.UpgradeClusterTo(ctx, cluster.Level(*to))
			}
		}
		return cli.Show(p, upgrade, func(page io.Writer, upgraded *client.Upgraded) {
			fmt.Fprintf(page, "Upgraded: the cluster is at level %d\n\n%s\n", upgraded.Level, upgradeCaveats(upgraded.Level))
		})(command, nil)
	}
	return command
}

// writeLevel prints the level, and whether it can be raised.
func writeLevel(page io.Writer, view *client.ClusterView) {
	if view.Level == 0 { // no majority has reported it, or the front end is older
		return
	}

	fmt.Fprintf(page, "\nLevel: %d", view.Level)
	if !view.ID.IsZero() {
		fmt.Fprintf(page, ", cluster ID %s", view.ID)
	}
	fmt.Fprintln(page)

	var highest cluster.Level
	var behind []string
	for _, node := range view.Nodes {
		highest = max(highest, node.MaxLevel)
		if node.MaxLevel <= view.Level {
			behind = append(behind, cmp.Or(string(node.ID), node.Address))
		}
	}

	switch {
	case highest <= view.Level:
	case len(behind) == 0:
		fmt.Fprintf(page, "An upgrade to level %d is due: demsctl cluster upgrade --yes\n", highest)
	default:
		fmt.Fprintf(page, "Level %d needs the new version on %s.\n", highest, strings.Join(behind, ", "))
	}
}
