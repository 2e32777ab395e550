package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems/client"
	"dems/cluster"
	"dems/cmd/internal/cli"
	"dems/internal/feature"
	"dems/internal/program/commandline"
	versions "dems/internal/program/version"
)

// upgradeCaveats returns what an operator has to know about an upgrade to the level to.
func upgradeCaveats(to cluster.Level) string {
	needed := "a newer version than this demsctl"
	if first := feature.FirstVersion(to); first != "" {
		needed = "version " + first + " or later"
	}

	return fmt.Sprintf(`The upgrade cannot be undone.
Once the cluster is at level %d, every server needs %s.
Existing REST clients keep working, but an older demsctl cannot verify a level-%[1]d backup.`, to, needed)
}

func clusterUpgradeCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "upgrade --yes",
		Short: "Raise the feature level, once every server runs the new version",
		Long: `Raise the cluster's feature level, which determines the features that are available. The command
selects the highest level unless you pass --to.

A cluster also raises itself, seven days after its last server got the new version, unless a node's
--level holds it back. This command raises it immediately, whatever --level says.

Every node and front end must be running, and must support the new level. If one does not, the error
message identifies it. If the cluster is already at that level, the command says so, lists any
servers that still run an older version, and exits with status 0.

The upgrade cannot be undone, so run the command without --yes first. It then changes nothing, and
exits with status 2. It shows the level that the cluster would reach, and the version that it needs.`,
		Example: "  demsctl cluster upgrade --yes\n  demsctl cluster upgrade --yes --to 11",
	}
	yes := command.Flags().Bool("yes", false, "confirm that you understand that the upgrade cannot be undone")
	to := command.Flags().Uint8("to", 0,
		"feature level to upgrade to (default: the highest that the front end supports)")

	command.RunE = func(command *cobra.Command, _ []string) error {
		u := &upgrade{program: p, version: commandline.VersionOf(command), target: cmp.Or(cluster.Level(*to), cluster.MaxLevel)}
		if command.Flags().Changed("to") {
			u.to = new(cluster.Level(*to))
		}

		if !*yes {
			return errors.New("nothing was changed: " + u.preview(command.Context()))
		}
		return cli.Show(p, u.run, u.write)(command, nil)
	}
	return command
}

// upgrade is one run of cluster upgrade.
type upgrade struct {
	program *cli.Program
	version string         // of this demsctl
	to      *cluster.Level // nil: the highest that the front end knows
	target  cluster.Level  // to, or else the highest level that this demsctl knows

	isUnchanged bool
	advice      string // about the servers that run another version; "" if there are none
}

// previewPatience is how long a preview waits for the cluster's level. The caveats are useful without a cluster, too.
const previewPatience = 5 * time.Second

// preview describes what the upgrade would change.
func (u *upgrade) preview(ctx context.Context) string {
	const confirm = "confirm the upgrade with --yes.\n"

	status, err := u.readStatus(ctx)
	if err != nil {
		return confirm + upgradeCaveats(u.target) + "\n\nCould not read the cluster's level, so this may not apply: " +
			cli.Printable(err.Error())
	}

	target := u.target
	if u.to == nil { // the servers may be newer than this demsctl
		for _, node := range status.Nodes {
			target = max(target, node.MaxLevel)
		}
	}
	if status.Level >= target {
		return fmt.Sprintf("the cluster is already at level %d", status.Level)
	}

	return confirm + describeClosings(status.Raise) + upgradeCaveats(target)
}

// describeClosings returns lines that list the events whose sales raise will close, or "". raise may be nil.
func describeClosings(raise *cluster.PlannedRaise) string {
	if raise == nil || raise.Closings == nil || len(raise.Closings.Events) == 0 && !raise.Closings.More {
		return ""
	}

	var text strings.Builder
	text.WriteString("The raise closes the sales of events with custom IDs that are over. To keep one on sale, correct its date:\n")
	for _, closing := range raise.Closings.Events {
		fmt.Fprintf(&text, "  %s (%s)\n", closing.Event, cli.JoinParts(cli.Printable(closing.Title), closing.Date.String()))
	}
	if raise.Closings.More {
		text.WriteString("  There may be more.\n")
	}
	return text.String()
}

// readStatus connects to the cluster, and waits at most previewPatience for its status.
func (u *upgrade) readStatus(ctx context.Context) (*client.ClusterView, error) {
	api, err := u.program.Connect()
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, previewPatience)
	defer cancel()
	return api.ClusterStatus(ctx)
}

// run raises the level. A front end reports success also if the cluster had the level already, so that the request is safe
// to retry. Only the level from before tells the two cases apart.
func (u *upgrade) run(api *client.Client, ctx context.Context) (upgraded *client.Upgraded, err error) {
	before, err := api.ClusterStatus(ctx)
	if err != nil {
		return nil, err
	}

	if u.to != nil {
		upgraded, err = api.UpgradeClusterTo(ctx, *u.to)
	} else {
		upgraded, err = api.UpgradeCluster(ctx)
	}
	if err != nil {
		return nil, err
	}

	u.isUnchanged = before.Level == upgraded.Level
	if u.to == nil && (u.isUnchanged || upgraded.Level < cluster.MaxLevel) {
		u.advice = u.checkVersions(ctx, api)
	}
	if u.program.Output == "json" && u.isUnchanged { // the response itself does not show it
		fmt.Fprint(u.program.Stderr, "demsctl: nothing was changed: the cluster already had this level\n", u.advice)
	}
	return upgraded, nil
}

func (u *upgrade) checkVersions(ctx context.Context, api *client.Client) string {
	registry, err := api.Registry(ctx)
	if err != nil { // the upgrade has succeeded, so the command must not fail
		return fmt.Sprintf("\nThe servers' versions could not be checked (%v). Run demsctl registry to see them.\n", err)
	}
	return describeOldServers(u.version, slices.Concat(registry.Nodes, registry.FrontEnds))
}

func (u *upgrade) write(page io.Writer, upgraded *client.Upgraded) {
	if u.isUnchanged {
		fmt.Fprintf(page, "Unchanged: the cluster is already at level %d, so nothing was changed\n", upgraded.Level)
	} else {
		fmt.Fprintf(page, "Upgraded: the cluster is at level %d\n\n%s\n", upgraded.Level, upgradeCaveats(upgraded.Level))
	}
	fmt.Fprint(page, u.advice)
}

// describeOldServers lists the servers that do not run the newest version, or returns "" if all do. The newest version
// is the latest among the servers' versions and own, the version of this demsctl.
func describeOldServers(own string, servers []cluster.Registration) string {
	newest := own
	for _, server := range servers {
		if versions.IsOlder(newest, server.Version) {
			newest = server.Version
		}
	}

	var old strings.Builder
	for _, server := range servers {
		if server.Version != newest {
			fmt.Fprintf(&old, "  %s runs %s\n", server.ID, cli.Printable(server.Version))
		}
	}
	if old.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("\nThese servers do not run version %s yet:\n%s"+
		"Install it on them and restart their services, one server at a time. Then run this command again.\n"+
		"Installing the package does not restart them: run systemctl try-restart dems-node dems-frontend.\n",
		cli.Printable(newest), &old)
}

// hasFeature reports whether the cluster's feature level has f. It reports false with an error.
func hasFeature(ctx context.Context, api *client.Client, f feature.Feature) (bool, error) {
	registry, err := api.Registry(ctx)
	if err != nil {
		return false, err
	}
	return feature.Has(registry.Level, f), nil
}

// writeLevel prints the level, and when it will be raised or why not.
func writeLevel(page io.Writer, view *client.ClusterView) {
	if view.Level == 0 { // no majority has reported it
		return
	}

	fmt.Fprintf(page, "\nLevel: %d", view.Level)
	if !view.ID.IsZero() {
		fmt.Fprintf(page, ", cluster ID %s", view.ID)
	}
	fmt.Fprintln(page)

	if view.Raise != nil {
		writePlannedRaise(page, view.Raise)
		fmt.Fprint(page, describeClosings(view.Raise))
		return
	}

	// A front end plans no raise to a level that only the nodes support.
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

func writePlannedRaise(page io.Writer, raise *cluster.PlannedRaise) {
	if len(raise.Obstacles) == 0 {
		fmt.Fprintf(page, "The cluster raises itself to level %d at %s. After that, it cannot be downgraded.\n"+
			"To raise it now: demsctl cluster upgrade --yes\n", raise.Level, cli.Instant(raise.At))
		return
	}

	fmt.Fprintf(page, "The automatic raise to level %d is postponed:\n", raise.Level)
	for _, obstacle := range raise.Obstacles {
		fmt.Fprintf(page, "  %s: %s\n", cli.Printable(string(obstacle.Code)), cli.Printable(obstacle.Detail))
	}
}
