package storage

import "dems/cluster"

// StoredCities returns the cities that a data folder was made or restored for, as dems.Cities.String
// has them. It returns "" for a new folder, and changes nothing.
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

// StoredBackup returns the backup that the cluster of a data folder was restored from, or the zero ID if there is none.
// It changes nothing.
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

// StoredLevel returns the highest level of which a data folder has held data. From level 2 on, a node
// takes its cities from the folder. It returns 0 for a new folder, and changes nothing.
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
