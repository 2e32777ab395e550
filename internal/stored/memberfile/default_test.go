package memberfile

import (
	"path/filepath"
	"testing"

	"dems/cluster"
)

func TestEachNodeHasItsOwnDefaultFile(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	pathOf := func(id cluster.NodeID, dataDir string) string {
		path, err := DefaultPath("pki", id, dataDir)
		if err != nil {
			t.Fatal(err)
		}
		return path
	}

	own := pathOf("n1", "data")
	if same := pathOf("n1", filepath.Join(dir, "data")+"/"); same != own {
		t.Errorf("another spelling of the data directory gives %s, want %s", same, own)
	}
	if pathOf("n1", "rehearsal") == own || pathOf("n2", "data") == own {
		t.Errorf("another node shares %s", own)
	}
}
