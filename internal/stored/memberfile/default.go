package memberfile

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"

	"dems/cluster"
)

// DefaultPath returns the path of the file for the node id, if none is configured.
//
// The file is in pkiDir, the directory of the node's certificates. A node cannot start without that directory, so it
// cannot miss the file either, whichever disk is absent and whichever user starts it. The name depends on dataDir,
// because unrelated nodes can share certificates, as a rehearsal of a restore does.
func DefaultPath(pkiDir string, id cluster.NodeID, dataDir string) (string, error) {
	// Symbolic links are not followed, because one to a missing disk leads nowhere.
	dataDir, err := filepath.Abs(dataDir)
	if err != nil {
		return "", err
	}

	hash := sha256.Sum256([]byte(dataDir))
	return filepath.Abs(filepath.Join(pkiDir, fmt.Sprintf("%s-members-%x.json", id, hash[:6])))
}
