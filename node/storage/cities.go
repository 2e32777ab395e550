package storage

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
