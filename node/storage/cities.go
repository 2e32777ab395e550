package storage

import "dems/cluster"

// StoredCities returns the cities that the data directory dir was created or restored with, in the format of
// dems.Cities.String. It returns "" for a new directory, and changes nothing. Like the other functions in this file, it
// reads node.json (the marker), or restored.json if the directory was restored from a backup and no node has opened it
// yet.
func StoredCities(dir string) (string, error) {
	marker, found, err := readMarker(dir)
	if found || err != nil {
		return marker.Cities, err
	}

	restored, err := readRestoration(dir)
	if restored == nil {
		return "", err
	}
	return restored.Cities, nil
}

// StoredBackup returns the ID of the backup that the cluster of dir was restored from, or the zero ID if it wasn't
// restored. It changes nothing.
func StoredBackup(dir string) (cluster.BackupID, error) {
	marker, found, err := readMarker(dir)
	if found || err != nil {
		return marker.Backup, err
	}

	restored, err := readRestoration(dir)
	if restored == nil {
		return cluster.BackupID{}, err
	}
	return restored.Backup, nil
}

// StoredLevel returns the highest feature level of any data that dir has held, or 0 for a new directory. It changes
// nothing. From level 2, a node takes its cities from the directory instead of --cities.
func StoredLevel(dir string) (cluster.Level, error) {
	marker, found, err := readMarker(dir)
	if found || err != nil {
		return cluster.Level(marker.Format), err
	}

	restored, err := readRestoration(dir)
	if restored == nil {
		return 0, err
	}
	return cluster.Level(restored.Format), nil
}
