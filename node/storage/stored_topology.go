package storage

import "dems/cluster"

// StoredTopology returns the newest topology that the node of a data folder knows. It is zero at
// level 1, and for an empty or freshly restored folder. The node may be running.
func StoredTopology(dir string) (cluster.Topology, error) {
	_, marked, err := readMarker(dir)
	if err != nil || !marked {
		return cluster.Topology{}, err
	}
	return readTopology(dir, marked)
}
