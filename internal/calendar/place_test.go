package calendar

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"dems"
)

func TestLocationHasTheCityOnce(t *testing.T) {
	data, err := os.ReadFile("testdata/places.json")
	if err != nil {
		t.Fatal(err)
	}
	var tests []struct{ Venue, City, Place string }
	if err := json.Unmarshal(data, &tests); err != nil {
		t.Fatal(err)
	}

	for _, test := range tests {
		got := written(t, Entry{Caption: dems.Caption{Venue: test.Venue}, City: test.City})
		if want := "LOCATION:" + strings.ReplaceAll(test.Place, ",", `\,`) + "\r\n"; !strings.Contains(got, want) {
			t.Errorf("%q in %q: got\n%s\nwant %s", test.Venue, test.City, got, want)
		}
	}
}
