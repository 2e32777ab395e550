package changes

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// fixedZoneFile returns a TZif file for a zone that always has the same offset.
func fixedZoneFile(seconds int32) []byte {
	file, _ := binary.Append([]byte("TZif"), binary.BigEndian, struct {
		_                                [32]byte // the version, and the sizes of the empty tables
		Zones, AbbreviationBytes, Offset int32
		_                                [3]byte // no summer time, and an empty abbreviation
	}{Zones: 1, AbbreviationBytes: 1, Offset: seconds})
	return file
}

// Some systems have no files for the old names of zones. Their tzdata.zi still lists each as "L target alias". Here,
// Canada/Pacific is an alias of the made-up zone Current, and the line about Canada/Yukon must be skipped.
func TestAliasWithoutAFileHasTheRulesOfItsZone(t *testing.T) {
	const minutes = -7 * 60
	dir := t.TempDir()
	t.Setenv("ZONEINFO", dir)
	err := errors.Join(
		os.WriteFile(filepath.Join(dir, "Current"), fixedZoneFile(minutes*60), 0o644),
		os.WriteFile(filepath.Join(dir, "tzdata.zi"), []byte("L Other Canada/Yukon\nL Current Canada/Pacific\n"), 0o644),
	)
	if err != nil {
		t.Fatal(err)
	}

	offsets, _ := Database(nil).Offsets(t.Context(), []string{"Canada/Pacific"})
	if periods := offsets[0].Periods; len(periods) != 1 || periods[0].Offset != minutes {
		t.Errorf("got %d periods, want one with the offset %d", len(periods), minutes)
	}
}
