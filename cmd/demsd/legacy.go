package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dems/backup"
	"dems/cluster"
	"dems/internal/program/commandline"
	"dems/internal/program/safetext"
	"dems/internal/stored/legacy"
	"dems/node/storage"
)

// maxLegacyNodes is the maximum number of nodes in a development cluster of the prototype.
const maxLegacyNodes = 9

// supportLegacy keeps the commands compatible with the prototype (commit 0efb4f2, before version 0.1.0). It adds the
// prototype's flags as deprecated ones. It also makes the commands reject the prototype's data directories before they
// read certificates or write anything.
func supportLegacy(root *cobra.Command) {
	for _, command := range root.Commands() {
		switch command.Name() {
		case "node":
			commandline.Before(command, func() error { return storage.RefuseLegacy(flagText(command, "data-dir")) })
		case "dev":
			acceptReply(command)
			commandline.Before(command, func() error { return refuseLegacyDev(flagText(command, "data-dir")) })
		case "frontend":
			acceptReply(command)
			acceptBatchesInFlight(command)
			acceptInsecure(command)
		case "restore":
			acceptRestoreDev(command)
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

func acceptReply(command *cobra.Command) {
	reply := command.Flags().String("reply", "majority", "")
	commandline.Deprecate(command, "reply", "omit it; every response is confirmed by a majority of the nodes")

	commandline.Before(command, func() error {
		if *reply != "majority" && *reply != "first" {
			return usageError{fmt.Errorf("--reply %q: use majority or first", *reply)}
		}
		return nil
	})
}

func acceptBatchesInFlight(command *cobra.Command) {
	batches := command.Flags().Int("batches-in-flight", 1, "")
	commandline.Deprecate(command, "batches-in-flight", "omit it; the front end paces its batches automatically")

	commandline.Before(command, func() error {
		if *batches < 1 || *batches > cluster.MaxStoredBatches {
			return usageError{fmt.Errorf("--batches-in-flight: use 1 to %d", cluster.MaxStoredBatches)}
		}
		return nil
	})
}

// acceptInsecure treats the deprecated --insecure as --plain-http, which allows plain HTTP on any address. It does not
// turn off authentication.
func acceptInsecure(command *cobra.Command) {
	flags := command.Flags()
	insecure := flags.Bool("insecure", false, "")
	commandline.Deprecate(command, "insecure",
		"use --plain-http; clients need tokens unless --no-authentication is given, on a loopback address")

	commandline.Before(command, func() error {
		hasTLS := flagText(command, "tls-cert") != "" || flagText(command, "acme-domain") != ""
		if !*insecure || flags.Changed("plain-http") || hasTLS {
			return nil
		}
		return flags.Set("plain-http", "true")
	})
}

func acceptRestoreDev(command *cobra.Command) {
	flags := command.Flags()
	whole := flags.Bool("dev", false, "")
	commandline.Deprecate(command, "dev",
		"instead of this flag and --nodes, run demsd restore for each node, with --data-dir DIR/n1, DIR/n2 and so on")

	// The flag is a string instead of a number, because it is also filled from DEMSD_NODES. In an environment that is
	// shared with a front end, that variable holds the nodes' addresses.
	nodes := flags.String("nodes", "3", "")
	flags.Lookup("nodes").Hidden = true

	restoreOne := command.RunE
	command.RunE = func(command *cobra.Command, arguments []string) error {
		count, err := strconv.ParseInt(*nodes, 0, 0)
		switch {
		case !*whole && flags.Changed("nodes") && err == nil && os.Getenv("DEMSD_NODES") == "":
			return usageError{errors.New("--nodes requires --dev; a data directory belongs to a single node")}
		case !*whole:
			return restoreOne(command, arguments)
		case err != nil || count < 1 || count > maxLegacyNodes:
			return usageError{fmt.Errorf("--nodes %q: use 1 to %d", *nodes, maxLegacyNodes)}
		}
		return restoreDev(command, int(count))
	}
}

// restoreDev restores the backup into a subdirectory of --data-dir for each node of a development cluster. After an
// error, it removes the subdirectories that it has created.
func restoreDev(command *cobra.Command, nodes int) error {
	from, dir := flagText(command, "from"), flagText(command, "data-dir")
	entries, _ := os.ReadDir(dir) // restoreFolder reports a directory that cannot be used
	for _, entry := range entries {
		if entry.Name() != "lost+found" {
			return fmt.Errorf("data directory %s is not empty (it contains %s): a backup can only be restored "+
				"into an empty directory", dir, entry.Name())
		}
	}

	folder := func(i int) string { return filepath.Join(dir, new(dev).nodeID(i)) }
	var restored backup.Contents
	var err error
	for i := range nodes {
		restored, err = restoreFolder(command.Context(), from, folder(i), flagText(command, "cities"), checkWhole)
		if err != nil {
			_ = os.Remove(folder(i)) // it is empty, or was never created
			for made := range i {
				err = errors.Join(err, os.RemoveAll(folder(made)))
			}
			return err
		}
	}

	_, err = fmt.Fprintf(command.OutOrStdout(), `restored: index %d, digest %s, into %d nodes' directories in %s%s
Next:
  demsd dev --data-dir %s --nodes %d
`, restored.Head.ID.Index, restored.Head.ID.Digest, nodes, dir, restoreNotes(from, &restored), safetext.ShellWord(dir), nodes)
	return err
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
