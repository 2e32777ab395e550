package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"dems/cluster"
)

func addLevelFlag(command *cobra.Command, level *int) {
	command.Flags().IntVar(level, "level", int(cluster.MaxLevel),
		fmt.Sprintf("highest feature level at which a new cluster starts, and to which a cluster raises itself; "+
			"a level below %d starts a new cluster at %[1]d, and is otherwise ignored", cluster.Floor))
}

// checkLevel accepts a level below cluster.Floor, which may be left over from an older version. The node ignores it.
func checkLevel(level int) error {
	if level < 1 || level > int(cluster.MaxLevel) {
		return fmt.Errorf("--level %d: use a feature level from 1 to %d", level, cluster.MaxLevel)
	}
	return nil
}

// upgradeAdvice returns how to raise a cluster's level, or "" if no upgrade is due.
func upgradeAdvice(level cluster.Level, url string) string {
	if level >= cluster.MaxLevel {
		return ""
	}
	return fmt.Sprintf("An upgrade is due: the cluster is at level %d, and this version supports level %d.\n"+
		"Unless --level holds it back, it raises itself after running for seven days.\n"+
		"To raise the feature level now, and permanently, run this in another terminal:\n  demsctl cluster upgrade --yes "+
		"--endpoint %s\n",
		level, cluster.MaxLevel, url)
}
