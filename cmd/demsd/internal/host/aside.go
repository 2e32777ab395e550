package host

import (
	"context"
	"os"
	"path/filepath"

	"dems/internal/feature"
	"dems/node/storage"
)

// holdsCluster reports whether dir has a cluster's data, or is damaged. A node that has only waited leaves files, too.
func holdsCluster(dir string) bool {
	level, err := storage.StoredLevel(dir)
	return err != nil || feature.Has(level, feature.Topology)
}

// unmark frees a folder in which a stopped node has only waited, so that another ID or other cities can have it.
func unmark(ctx context.Context, dir string) error {
	if holdsCluster(dir) || storage.HoldsOperations(ctx, dir) {
		return nil
	}
	return os.RemoveAll(filepath.Join(dir, "node.json"))
}
