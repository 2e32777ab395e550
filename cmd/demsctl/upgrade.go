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
)

// upgradeCaveats returns what an operator has to know about the levels that an upgrade crosses. If the current level is
// unknown, from is 0, and the result covers every level up to to.
func upgradeCaveats(from, to cluster.Level) string {
	needed := "a newer version than this demsctl"
	if first := feature.FirstVersion(to); first != "" {
		needed = "version " + first + " or later"
	}

	caveats := fmt.Sprintf(`The upgrade cannot be undone.
Once the cluster is at level %d, every server needs %s.
Existing REST clients keep working, except that:
  - an older demsctl snapshot save cannot verify a level-%[1]d backup`, to, needed)

	// Clients tolerate newer levels since the version that added feature.Catalogue.
	if !feature.Has(from, feature.Catalogue) {
		caveats += `
  - before version 0.3.0, demsctl may fail to save such a backup, and the Go client reports new
    error codes as "internal"`
	}
	if feature.Begins(from, to, feature.Catalogue) {
		caveats += `
  - before version 0.3.0, the Go client and demsctl omit custom IDs and added event types from lists
    and exports, and their webhook relays stop at the first change that contains such an ID or type`
	}
	if feature.Begins(from, to, feature.Seating) {
		caveats += `
  - in version 0.3.0, the Go client and demsctl show no seat numbers, and cannot export a seating
    plan over 64 KiB
  - from level 4, tickets that are moved from a removed event keep their numbers, so the ticket
    numbers in a change feed record may not be consecutive. Read them from the "tickets" field
    instead of calculating them from "ticket"`
	}
	if feature.Begins(from, to, feature.StatedCapacity) {
		caveats += `
  - from level 6, a capacity set before the upgrade is fixed, and no longer changes with the
    categories; use event add --capacity auto to make it automatic again
Check any seating plans that version 0.5.0 imported from the pretix editor: they may be mirrored.`
	}
	if feature.Begins(from, to, feature.ShowEnds) {
		caveats += `
From level 8, sales can close when an event ends. The upgrade leaves this off, because a wrong time
zone would stop sales before the show. Check the zones with demsctl registry, and then run
demsctl settings --close-at-end.`
	}
	if feature.Begins(from, to, feature.OfflineDoors) {
		caveats += `
From level 9, doors can admit guests without a network. The upgrade leaves this off, because two
doors that are offline can both admit the same ticket. To accept that, run
demsctl settings --offline-doors.`
	}
	if feature.Begins(from, to, feature.OneEnd) {
		caveats += `
From level 9, an event whose end date is after its date ends at its end time on that day. A run of
late shows therefore needs its last morning as its end date.`
	}
	if feature.Begins(from, to, feature.Contacts) {
		caveats += `
From level 10, the counter and the console's import store names and addresses, so backups contain
them. demsctl adds them to managers' lists; for a script that reads those, set DEMSCTL_NO_NAMES=true.`
	}
	return caveats
}

func clusterUpgradeCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "upgrade --yes",
		Short: "Raise the feature level, once every server runs the new version",
		Long: `Raise the cluster's feature level, which determines the features that are available. The command
selects the highest level unless you pass --to.

Every node and front end must be running, and must support the new level. If one does not, the error
message identifies it. If the cluster is already at that level, the command says so, lists any
servers that still run an older version, and exits with status 0.

The upgrade cannot be undone, so run the command without --yes first. It then changes nothing, and
exits with status 2. It shows what you need to know about the levels that the cluster would cross,
including any upcoming events whose sales would close earlier.`,
		Example: "  demsctl cluster upgrade --yes\n  demsctl cluster upgrade --yes --to 2",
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

	from        cluster.Level // the level before the upgrade; 0 if the cluster did not report it
	isUnchanged bool
	advice      string // about the servers that run another version; "" if there are none
}

// previewPatience is how long a preview waits for the cluster's level. The caveats are useful without a cluster, too.
const previewPatience = 5 * time.Second

// preview describes what the upgrade would change.
func (u *upgrade) preview(ctx context.Context) string {
	const confirm = "confirm the upgrade with --yes.\n"

	api, status, err := u.readStatus(ctx)
	if err != nil {
		return confirm + upgradeCaveats(0, u.target) + "\n\nCould not read the cluster's level and events, so some of " +
			"this may not apply, and any sales that will close earlier are not listed: " + cli.Printable(err.Error())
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

	closings := describeEarlierClosings(ctx, api, status.Level, target)
	return strings.TrimSpace(confirm + upgradeCaveats(status.Level, target) + "\n\n" + closings)
}

// readStatus connects to the cluster, and waits at most previewPatience for its status.
func (u *upgrade) readStatus(ctx context.Context) (*client.Client, *client.ClusterView, error) {
	api, err := u.program.Connect()
	if err != nil {
		return nil, nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, previewPatience)
	defer cancel()
	status, err := api.ClusterStatus(ctx)
	return api, status, err
}

// run raises the level. A front end reports success also if the cluster had the level already, so that the request is safe
// to retry. Only the level from before tells the two cases apart.
func (u *upgrade) run(api *client.Client, ctx context.Context) (upgraded *client.Upgraded, err error) {
	before, err := api.ClusterStatus(ctx)
	if err != nil {
		return nil, err
	}
	if closings := describeEarlierClosings(ctx, api, before.Level, u.target); closings != "" {
		fmt.Fprint(u.program.Stderr, closings, "\n\n")
	}

	if u.to != nil {
		upgraded, err = api.UpgradeClusterTo(ctx, *u.to)
	} else {
		upgraded, err = api.UpgradeCluster(ctx)
	}
	if err != nil {
		return nil, err
	}

	u.from = before.Level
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
		fmt.Fprintf(page, "Upgraded: the cluster is at level %d\n\n%s\n", upgraded.Level, upgradeCaveats(u.from, upgraded.Level))
	}
	fmt.Fprint(page, u.advice)
}

// describeOldServers lists the servers that do not run the newest version, or returns "" if all do. The newest version
// is the latest among the servers' versions and own, the version of this demsctl.
func describeOldServers(own string, servers []cluster.Registration) string {
	newest := own
	for _, server := range servers {
		if slices.Compare(releaseOf(server.Version), releaseOf(newest)) > 0 {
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

// releaseOf returns the three numbers of a version such as 0.7.0+e57261c.
func releaseOf(version string) []int {
	numbers := make([]int, 3)
	_, _ = fmt.Sscanf(version, "%d.%d.%d", &numbers[0], &numbers[1], &numbers[2]) // any other version counts as the oldest
	return numbers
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
