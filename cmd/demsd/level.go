package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"dems/cluster"
)

func addLevelFlag(command *cobra.Command, level *int) {
	command.Flags().IntVar(level, "level", int(cluster.MaxLevel),
		"highest feature level for a new cluster (ignored for an existing one); pass 1 if any server will run version "+
			"0.1.0, or 2 for version 0.2.0")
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
