//go:build linux

package harness

import (
	"os"
	"path/filepath"
	"syscall"
)

// KeepDown kills a node and prevents its restart until allow is called.
func (c *Cluster) KeepDown(name string) (allow func()) {
	c.T.Helper()
	marker := filepath.Join(c.DataDir, name, "node.json")
	hidden := marker + ".hidden"
	if err := os.Rename(marker, hidden); err != nil {
		c.T.Fatal(err)
	}
	if err := os.Mkdir(marker, 0o700); err != nil {
		c.T.Fatal(err)
	}
	c.Signal(name, syscall.SIGKILL)
	return func() {
		if err := os.Remove(marker); err != nil {
			c.T.Error(err)
		}
		if err := os.Rename(hidden, marker); err != nil {
			c.T.Error(err)
		}
	}
}
