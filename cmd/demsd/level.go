package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"dems/cluster"
)

func addLevelFlag(command *cobra.Command, level *int) {
	command.Flags().IntVar(level, "level", int(cluster.MaxLevel),
		"upper limit on a new cluster's feature level; pass 1 if it will include servers running version "+
			"0.1.0, or 2 for version 0.2.0; an existing cluster keeps its level")
}

func checkLevel(level int) error {
	if level < int(cluster.Level1) || level > int(cluster.MaxLevel) {
		return fmt.Errorf("--level %d: this version supports feature levels 1 to %d", level, cluster.MaxLevel)
	}
	return nil
}

// upgradeAdvice returns how to raise a cluster's level, or "" if no upgrade is due.
func upgradeAdvice(level cluster.Level, url string) string {
	if level >= cluster.MaxLevel {
		return ""
	}
	return fmt.Sprintf("An upgrade is due: the cluster is at level %d, and this version supports level %d.\n"+
		"To raise the feature level permanently, run this in another terminal:\n  demsctl cluster upgrade --yes "+
		"--endpoint %s\n",
		level, cluster.MaxLevel, url)
}
