//go:build linux

package release

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// prototype stands for commit 0efb4f2, whose data is converted to level 1.
var prototype = release.Release{Version: "prototype", Level: 1}

// storedData is something that a release has stored, and from which a cluster can start.
type storedData struct {
	release.Release
	nodes []string
	// isCopy says that the data has been through demsd restore, so that it belongs to another cluster than the release's.
	isCopy bool
	// write creates a data directory in dataDir for each of nodes. If it needs a tool for that, it runs demsd.
	write func(t *testing.T, demsd, dataDir string, nodes []string)
}

// directoriesOf returns the three data directories that r has written. From level 2 on, it has added n4 and removed n1.
func directoriesOf(r release.Release) storedData {
	data := storedData{Release: r, nodes: []string{"n2", "n3", "n4"}}
	if r.Level == 1 {
		data.nodes = harness.NodeNames(3)
	}
	data.write = func(t *testing.T, _, dataDir string, _ []string) {
		harness.MustSucceed(t, release.Unpack(harness.ReleasedFile(r, "folders.tar.gz"), dataDir))
	}
	return data
}

// restoredFrom returns the data of one node that is restored from the backup whose path file returns.
func restoredFrom(r release.Release, file func(t *testing.T, demsd string) string) storedData {
	write := func(t *testing.T, demsd, dataDir string, nodes []string) {
		backup := file(t, demsd)
		for _, name := range nodes {
			harness.RunTool(t, "", demsd, "restore", "--from", backup, "--data-dir", filepath.Join(dataDir, name))
		}
	}
	return storedData{Release: r, nodes: harness.NodeNames(1), isCopy: true, write: write}
}

// onThreeNodes returns the same backup for a cluster of three nodes.
func (d storedData) onThreeNodes() storedData {
	d.nodes = harness.NodeNames(3)
	return d
}

func backupOf(r release.Release) storedData {
	return restoredFrom(r, func(t *testing.T, _ string) string { return backupFileOf(t, r) })
}

func backupFileOf(t *testing.T, r release.Release) string {
	if r == prototype {
		return filepath.Join(prototypeFiles(t), "saved", "backup")
	}
	return harness.ReleasedFile(r, "cluster.backup")
}

// survivorOf returns what demsd recover makes of one of the data directories of r.
func survivorOf(r release.Release) storedData {
	return restoredFrom(r, func(t *testing.T, demsd string) string {
		if r == prototype {
			return recoverBackup(t, demsd, prototypeFiles(t), "--data-dir", "killed")
		}
		return recoverBackup(t, demsd, unpacked(t, r, "folders.tar.gz"), "--data-dir", "n3")
	})
}

// logArchiveOf returns what demsd recover makes of the log archive of r. The archive's full backup is older than the last
// bookings and rejected commands, so those come from the log.
func logArchiveOf(r release.Release) storedData {
	return restoredFrom(r, func(t *testing.T, demsd string) string {
		return recoverBackup(t, demsd, unpacked(t, r, "log-archive.tar.gz"), "--backups", "backups", "--log", "log")
	})
}

// soleDirectoryOf returns the data directory of a cluster of one node, at the level of r. The frozen clusters have three
// nodes, so the last release restores the backup of r, runs it without raising the level, and calls use unless it is nil.
func soleDirectoryOf(t *testing.T, r release.Release, use func(*harness.ProcessCluster)) storedData {
	data := backupOf(r)
	c := data.prepare(t, lastReleased(t, "demsd"))
	startAll(c)
	awaitLevel(&c.Cluster, r.Level)
	if use != nil {
		use(c)
	}
	c.Close()

	data.write = func(t *testing.T, _, dataDir string, _ []string) {
		harness.RunTool(t, "", "cp", "-a", filepath.Join(c.DataDir, "n1"), dataDir)
		harness.MustSucceed(t, os.Remove(filepath.Join(dataDir, "n1", "log")))
	}
	return data
}

func recoverBackup(t *testing.T, demsd, dir string, flags ...string) string {
	file := filepath.Join(t.TempDir(), "recovered.backup")
	harness.RunTool(t, dir, demsd, slices.Concat([]string{"recover", "--to", file}, flags)...)
	return file
}

// unpacked returns a new directory with the content of an archive that r has written.
func unpacked(t *testing.T, r release.Release, archive string) string {
	dir := t.TempDir()
	harness.MustSucceed(t, release.Unpack(harness.ReleasedFile(r, archive), dir))
	return dir
}

// prototypeFiles returns a new directory with what the prototype has stored. The script next to the archive describes it.
func prototypeFiles(t *testing.T) string {
	archive, err := zip.OpenReader("../../internal/stored/legacy/testdata/fixtures.zip")
	harness.MustSucceed(t, err)
	defer archive.Close()

	dir := t.TempDir()
	harness.MustSucceed(t, os.CopyFS(dir, archive))
	return dir
}

// prepare returns a cluster of demsd on a copy of the data, and starts nothing. It has the release's keys for tokens, but
// new certificates, because those expire.
func (d storedData) prepare(t *testing.T, demsd string) *harness.ProcessCluster {
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 0)}
	c.Nodes = d.nodes
	c.Use(demsd)
	d.write(t, demsd, c.DataDir, d.nodes)
	c.Prepare()
	if d.Release == prototype {
		return c
	}

	pki := unpacked(t, d.Release, "pki.tar.gz")
	for _, pattern := range []string{"tokens.*", "accounts.key", "*.token"} {
		files, err := fs.Glob(os.DirFS(pki), pattern)
		harness.MustSucceed(t, err)
		for _, name := range files {
			harness.MustSucceed(t, os.Rename(filepath.Join(pki, name), filepath.Join(c.PKI(), name)))
		}
	}
	return c
}

// startAll starts the processes of c that aren't running, and waits until the nodes are equal.
func startAll(c *harness.ProcessCluster) {
	c.T.Helper()
	for _, name := range c.Processes() {
		if child := c.Child(name); child == nil || child.HasEnded() {
			c.Start(name)
		}
	}
	c.WaitEqual(harness.ReadyDeadline)
}

// awaitLevel waits until the cluster is at level and has its ID, which a restored one gets later. Level 1 has no ID.
func awaitLevel(c *harness.Cluster, level int) (status harness.ClusterStatus) {
	c.T.Helper()
	harness.Eventually(c.T, harness.ReadyDeadline, fmt.Sprint("level ", level), func() (err error) {
		if status, err = c.ClusterStatus(); err == nil && (status.Level != level || level > 1 && status.ID == "") {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
	return status
}

// nodeFiles is what the small files in a node's data directory say. A missing file leaves its fields zero.
type nodeFiles struct {
	Format      int    // of node.json
	Incarnation uint64 // of node.json
	Level       int    // of topology.json
	Cluster     string // of topology.json
}

func readNodeFiles(c *harness.ProcessCluster, name string) (files nodeFiles) {
	c.T.Helper()
	for _, file := range []string{"node.json", "topology.json"} {
		data, err := os.ReadFile(filepath.Join(c.DataDir, name, file))
		if !errors.Is(err, fs.ErrNotExist) {
			harness.MustSucceed(c.T, errors.Join(err, json.Unmarshal(data, &files)))
		}
	}
	return files
}
