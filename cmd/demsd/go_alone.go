package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dems/cmd/demsd/internal/host"
	"dems/internal/program/commandline"
	"dems/internal/program/memory"
	"dems/node/offline"
)

const othersStoppedUsage = "confirm that all other servers in the cluster are stopped or lost, have been removed " +
	"from DNS, and will stay that way until they rejoin"

func newGoAloneCommand() *cobra.Command {
	var othersStopped bool
	command := &cobra.Command{
		Use:   "go-alone",
		Short: "Continue with only this server after losing the others",
		Long: `Turn the last surviving server of a cluster into a new single-server cluster, using that server's
own data. Run this command as root. It is equivalent to demsd recover followed by demsd restore
--in-place. Sign-in links and tickets stay valid. If a majority of the servers is still running, use
demsctl cluster remove instead.

If the cluster had two servers, this server has every acknowledged order. If it had more, the most
recent orders may be missing.

Before you start, remove the other servers from DNS, and make sure that they stay stopped. If enough
of them come back online to form a majority, they resume as the old cluster, and both clusters can
sell the same seats until you stop the old one. The cluster status reports this as two_clusters.`,
		Example: "  demsd go-alone --others-stopped",
		RunE: func(command *cobra.Command, _ []string) error {
			ctx, stop := commandline.UntilHangup(command.Context())
			defer stop()

			var recovered offline.Recovered
			restored, err := newHost(command, restoreTimeout).GoAlone(ctx, othersStopped, func(former, dir string) (err error) {
				recovered, err = rebuildFolder(ctx, former, dir)
				return err
			})
			if restored == nil {
				return err
			}
			_, writeErr := fmt.Fprint(command.OutOrStdout(), describeAlone(restored, &recovered))
			return errors.Join(err, writeErr)
		},
	}
	command.Flags().BoolVar(&othersStopped, "others-stopped", false, othersStoppedUsage)
	return command
}

// rebuildFolder fills the empty directory dir with a new cluster that has the data of the data directory former. It
// recovers former into a backup, and restores that.
func rebuildFolder(ctx context.Context, former, dir string) (offline.Recovered, error) {
	file, err := createUnlinked(dir)
	if err != nil {
		return offline.Recovered{}, err
	}
	defer file.Close()

	recovered, err := recoverWithinMemory(ctx, offline.Request{DataDir: former, KeepsSending: true}, file)
	if errors.Is(err, memory.ErrShort) {
		return recovered.Recovered, err
	}
	if err != nil {
		return recovered.Recovered, fmt.Errorf("%w\n"+
			"Stop the node, and use demsd recover to save as much as possible from %s", err, former)
	}
	_, err = restoreFile(ctx, file, nil, dir, false)
	return recovered.Recovered, err
}

func describeAlone(restored *host.Restored, recovered *offline.Recovered) string {
	var text strings.Builder
	if restored.Former == "" {
		text.WriteString("alone: this server already runs on its own.\n")
	} else {
		fmt.Fprintf(&text, "alone: this server now runs on its own. Events: %d. Bookings: %d.\n"+
			"The previous data is kept in %s.\n",
			recovered.Events, recovered.Bookings, restored.Former)
	}
	for _, note := range slices.Concat(recovered.Notes, restored.Leftovers) {
		fmt.Fprintln(&text, "note:", note)
	}
	if len(restored.Others) > 1 {
		text.WriteString("warning: the other servers were a majority, so the most recent orders may be missing.\n")
	}
	return text.String() + describeOthers(restored)
}

// describeOthers returns advice on the servers that were members before the restore, and are not part of the new
// cluster.
func describeOthers(restored *host.Restored) string {
	if len(restored.Others) == 0 {
		return ""
	}
	text := fmt.Sprintf("The nodes %v are no longer members. Keep their servers out of DNS until they have "+
		"rejoined with\n"+
		"demsd join --set-aside. If a server is lost, revoke its certificates: see "+
		"docs/operating/server-recovery.md.\n", restored.Others)
	if len(restored.Published) > 0 {
		text += fmt.Sprintf("warning: DNS still points to %s. Remove all other servers from DNS now: if they come "+
			"back, they may sell the same seats.\n", strings.Join(restored.Published, " and "))
	}
	return text
}
