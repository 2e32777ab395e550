package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"dems/internal/program/commandline"
	"dems/internal/program/safetext"
	"dems/internal/stored/legacy"
	"dems/node/storage"
)

// maxLegacyNodes is the maximum number of nodes in a development cluster of the prototype.
const maxLegacyNodes = 9

// refuseLegacy makes the commands reject the data directories of the prototype (commit 0efb4f2, before version 0.1.0),
// before they read certificates or write anything.
func refuseLegacy(root *cobra.Command) {
	for _, command := range root.Commands() {
		switch command.Name() {
		case "node":
			commandline.Before(command, func() error { return storage.RefuseLegacy(flagText(command, "data-dir")) })
		case "dev":
			commandline.Before(command, func() error { return refuseLegacyDev(flagText(command, "data-dir")) })
		}
	}
}

func flagText(command *cobra.Command, name string) string { return command.Flag(name).Value.String() }

// refuseLegacyDev is like storage.RefuseLegacy for dir, the data directory of a development cluster.
func refuseLegacyDev(dir string) error {
	var nodes []string
	old := ""
	for i := range maxLegacyNodes {
		id := new(dev).nodeID(i)
		folder := filepath.Join(dir, id)
		if _, err := os.Stat(folder); err == nil {
			nodes = append(nodes, id)
		}
		if old == "" && storage.IsLegacy(folder) {
			old = folder
		}
	}
	if old == "" {
		return storage.RefuseLegacy(dir)
	}

	dir, err := filepath.Abs(dir) // the advice appends "-new" to dir, which would not work for "."
	if err != nil {
		return err
	}
	return fmt.Errorf(`data directory %s was written by DEMS %s and has an older format; nothing in it was changed.
These commands convert it into a new directory:
  demsd recover --data-dir %s --to %[7]s
  for n in %[4]s; do demsd restore --from %[7]s --data-dir %[5]s/$n; done
  demsd dev --data-dir %[5]s --nodes %d
If the cluster was killed or a node was behind, recover each node's directory to a separate file, and restore
the one with the highest index`,
		dir, legacy.Version, safetext.ShellWord(old), strings.Join(nodes, " "), safetext.ShellWord(dir+"-new"), len(nodes),
		"upgrade-"+filepath.Base(old)+".backup")
}

// conversionNote returns an additional line of output if path is a backup from the prototype, and otherwise "". The
// line shows the digest from before the conversion, by which the operator knows that backup.
func conversionNote(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close() // no error check: the file was only read

	old, err := legacy.OpenBackup(file)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("\nnote: converted from DEMS %s to level 1; its original digest %s was verified",
		legacy.Version, old.ID.Digest)
}
