package changes

import (
	"testing"
	"time"

	"dems/cluster"
)

func TestOffsetsAreThoseOfPackageTime(t *testing.T) {
	// These include offsets and clock changes of half an hour, irregular changes, and a skipped day. The last doesn't
	// exist.
	names := []string{"UTC", "Europe/London", "America/St_Johns", "Australia/Lord_Howe", "Africa/Casablanca", "Pacific/Apia", "Nowhere"}
	zones, err := Database(nil).Offsets(t.Context(), names)
	if err == nil { // the offsets must also survive their encoding
		zones, err = cluster.Decode(cluster.Append(nil, &zones, cluster.OffsetsFields), "offsets", cluster.OffsetsFields)
	}
	if err != nil || len(zones) != len(names) || len(zones[len(zones)-1].Periods) != 0 {
		t.Fatalf("%d zones, or the unknown one has periods: %v", len(zones), err)
	}

	for _, zone := range zones[:len(zones)-1] {
		location, _ := time.LoadLocation(zone.Zone)
		check := func(minute int64) { // minutes since the Unix epoch
			if _, seconds := time.Unix(60*minute, 0).In(location).Zone(); zone.OffsetAt(minute) != int64(seconds/60) {
				t.Fatalf("%s is %d minutes ahead at %v, want %d", zone.Zone, zone.OffsetAt(minute), time.Unix(60*minute, 0), seconds/60)
			}
		}

		for day := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC); day.Year() < 2100; day = day.AddDate(0, 0, 10) {
			check(day.Unix() / 60)
		}
		// Check both sides of every clock change.
		for _, period := range zone.Periods[1:] {
			check(period.From - 1)
			check(period.From)
		}
	}
}
