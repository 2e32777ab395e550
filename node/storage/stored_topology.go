package storage

import "dems/cluster"

// StoredTopology returns the topology that is stored in the data directory dir. It is zero at feature level 1, and for
// an empty or freshly restored directory. The node may be running.
func StoredTopology(dir string) (cluster.Topology, error) {
	// A directory without node.json (the marker) has never been used, so a topology.json in it is only a leftover.
	_, marked, err := readMarker(dir)
	if err != nil || !marked {
		return cluster.Topology{}, err
	}
	return readTopology(dir, marked)
}
