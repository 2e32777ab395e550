//go:build linux

package release

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"dems/client"
	"dems/test/internal/harness"
)

// importedFile is a file that the last release imports, and then this version.
type importedFile struct {
	content, flags string
	added          string // a row for a new guest, or ""
	event          string // that the test creates for a guest list
}

// TestFilesOfTheReleaseAddNothingTwice imports files with the last release. It then imports them with this version, before
// and after the raise, although a guest of each list has cancelled and the list has grown.
func TestFilesOfTheReleaseAddNothingTwice(t *testing.T) {
	t.Parallel()
	const people = "Ann Lee,ann@example.org\nBob Roy,bob@example.org\nZoë Côté,zoe@example.org\n"
	const numbered = "7,Ann Lee,ann@example.org\n8,Bob Roy,bob@example.org\n9,Zoë Côté,zoe@example.org\n"
	const cy = "Cy Fox,cy@example.org\n"
	const byPerson = "--column Name=person --column Email=person"

	files := []importedFile{
		{content: "Date,Time,Title\n2099-03-04,19:00,Jazz\n2099-03-05,10:00,Yoga\n2099-03-05,11:00,Chess\n", flags: "--type seminar --capacity 9"},
		{content: "Date,Time,Title,Price\n2099-04-04,19:00,Gala,£35\n", flags: "--type conference --capacity 9 --ids own"},
		{event: "TOR:hashes", content: "Name,Email\n" + people, added: cy, flags: byPerson},
		{event: "TOR:contacts", content: "Name,Email\n" + people, added: cy, flags: "--contacts --column Email=person"},
		{event: "TOR:accounts", content: "Name,Email\n" + people, added: cy, flags: "--contacts --accounts use " + byPerson},
		{event: "TOR:numbers", content: "Member ID\n1\n2\n3\n", added: "4\n"},
		{event: "TOR:attendees", content: "Attendee #,Name,Email\n" + numbered, added: "10," + cy, flags: "--contacts"},
		{event: "TOR:orders", content: "Order #,Quantity\n501,2\n502,1\n503,1\n", added: "504,1\n"},
		{event: "TOR:customers", content: "customerID\nTORC0001\nann\n243\n", added: "244\n"},
	}

	oldDemsctl := lastReleased(t, "demsctl")
	c := harness.StartProcessesWith(t, lastReleased(t, "demsd"), 1)
	path := filepath.Join(t.TempDir(), "file.csv")
	importFile := func(demsctl string, file importedFile) (counts client.ImportCounts) {
		t.Helper()
		harness.MustSucceed(t, os.WriteFile(path, []byte(file.content), 0o600))
		if file.event != "" {
			file.flags += " --set event=seminar/" + file.event
		}
		harness.MustSucceed(t, json.Unmarshal([]byte(manage(&c.Cluster, demsctl, "-o json import "+path+" "+file.flags)), &counts))
		return counts
	}

	for _, file := range files {
		if file.event == "" {
			importFile(oldDemsctl, file)
			continue
		}

		manage(&c.Cluster, oldDemsctl, "event add seminar/"+file.event+" --date 2099-12-01 --capacity 9 --seats-per-customer 2")
		importFile(oldDemsctl, file)
		first := regexp.MustCompile(`TORC[:\w-]+`).FindString(manage(&c.Cluster, oldDemsctl, "event bookings seminar/"+file.event))
		manage(&c.Cluster, oldDemsctl, "cancel seminar/"+file.event+" --customer "+first)
	}

	c.Use(harness.Demsd())
	for _, name := range c.Processes() {
		c.Restart(name)
	}
	c.WaitHealthy(harness.ReadyDeadline)

	for _, isRaised := range []bool{false, true} {
		if isRaised {
			manage(&c.Cluster, harness.Demsctl(), "cluster upgrade --yes")
		}

		for _, file := range files {
			file.content += file.added
			var wantBooked, wantLeft int
			if file.event != "" {
				wantLeft = 1
			}
			if file.event != "" && !isRaised {
				wantBooked = 1 // the added row
			}

			if got := importFile(harness.Demsctl(), file); got.Created != 0 || got.Booked != wantBooked || got.Left != wantLeft {
				t.Errorf("%q (raised: %t): got %+v, want %d booked, %d left and nothing created", file.content, isRaised, got, wantBooked, wantLeft)
			}
		}
	}
}
