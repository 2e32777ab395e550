//go:build linux

package test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dems/test/conformance"
)

// survivingBookings is how many seats are booked before the disks are lost.
const survivingBookings = 20

// followRecoveryPage runs the commands of the manual that name the calling test, in a folder.
func followRecoveryPage(t *testing.T, dir string) outcome {
	t.Helper()
	page, err := os.ReadFile("../docs/operating/backup-and-recovery.md")
	if err != nil {
		t.Fatal(err)
	}

	script := ""
	blocks := regexp.MustCompile("(?s)```sh tested-by=" + t.Name() + "\n(.*?)```")
	for _, block := range blocks.FindAllSubmatch(page, -1) {
		script += string(block[1])
	}
	return runCommand(t, func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, "sh", "-ec", script)
		command.Dir = dir
		command.Env = append(os.Environ(), "PATH="+programs+":"+os.Getenv("PATH"))
		return command
	})
}

func expectAllRecovered(t *testing.T, got outcome) {
	t.Helper()
	if got.status != 0 || !strings.Contains(got.stdout, fmt.Sprintf("events: 1\nbookings: %d\n", survivingBookings)) {
		t.Fatal(got)
	}
}

// bookWithKeys books seats, not in the order of the customers' IDs. Each call sends the same keys.
func (c *members) bookWithKeys() (answers []conformance.Answer) {
	c.t.Helper()
	for i := range survivingBookings {
		customer := fmt.Sprintf("MTLC%04d", 1+i*7%survivingBookings)
		answer, err := c.rest().Do(c.t.Context(), customer, conformance.Operation{
			"op": "bookEvent", "customerID": customer, "eventID": "TORM100519", "eventType": "seminar",
			"key": fmt.Sprint("seat-", i),
		})
		if err != nil || answer.Status >= 300 {
			c.t.Fatalf("%s: %+v, %v", customer, answer, err)
		}
		answers = append(answers, answer)
	}
	return answers
}

// soldSeats returns the event's list of bookings, which is in the order of booking.
func (c *members) soldSeats() string {
	c.t.Helper()
	url := c.url + "/v1/events/seminar/TORM100519/bookings"
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, url, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	request.Header.Set("Dems-User", "TORM0001")

	response, err := c.client.Do(request)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if err != nil {
		c.t.Fatal(err)
	}

	return newerMembers.ReplaceAllString(string(body), "")
}

// newerMembers matches what an older front end or level 1 lacks in a guest list.
var newerMembers = regexp.MustCompile(`,"(held":0|waiting":0|checkedIn":0|revision":1|ticket":\d+)`)

// sellSeats books seats on all nodes. It returns a check that another cluster has the same bookings, in
// the same order and with their keys, and takes a new one.
func (c *members) sellSeats() (expectIn func(*members)) {
	t := c.t
	c.must("TORM0001", conformance.Operation{
		"op": "addEvent", "eventID": "TORM100519", "eventType": "seminar", "capacity": 100,
	})
	answers := c.bookWithKeys()
	want := c.soldSeats()
	if strings.Count(want, "MTLC") != survivingBookings {
		t.Fatalf("the event's bookings: %v", want)
	}
	c.waitEqual(readyDeadline)

	return func(other *members) {
		if got := other.soldSeats(); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
		for i, again := range other.bookWithKeys() {
			if !again.Replayed || again.Sequence != answers[i].Sequence {
				t.Errorf("booking %d again: %+v, and at first %+v", i, again, answers[i])
			}
		}

		other.must("TORC0001", conformance.Operation{
			"op": "bookEvent", "customerID": "TORC0001", "eventID": "TORM100519", "eventType": "seminar",
		})
		other.waitEqual(readyDeadline)
	}
}

func (c *members) loseTwoDisks() {
	for _, name := range []string{"n2", "n3"} {
		if err := os.RemoveAll(filepath.Join(c.dataDir, name)); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestRecoveryByTheManual(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := &processCluster{members: newCluster(t, filepath.Join(dir, "data"), 3)}
	c.environment = []string{"DEMSD_SNAPSHOT_INTERVAL=20ms", "DEMSD_SNAPSHOT_THRESHOLD=16", "DEMSD_TRAILING_LOGS=4"}
	c.startAll()
	expectIn := c.sellSeats()
	expectRefusal(t, followRecoveryPage(t, dir), 1, "data/n1", "stop that process first")

	for _, name := range c.processes() {
		c.kill(name)
	}
	c.loseTwoDisks()
	expectAllRecovered(t, followRecoveryPage(t, dir))

	for _, name := range c.processes() {
		c.start(name)
	}
	c.waitHealthy(readyDeadline)
	expectIn(&c.members)
}

func TestRecoveryOfDevByTheManual(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old := startDev(t, filepath.Join(dir, "dems-data"))
	expectIn := old.sellSeats()

	old.powerLoss()
	old.loseTwoDisks()
	expectAllRecovered(t, followRecoveryPage(t, dir))
	expectIn(&startDev(t, filepath.Join(dir, "recovered")).members)
}

func TestRecoveryOfFormerDataByTheManual(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := &processCluster{members: newCluster(t, filepath.Join(dir, "data"), 3)}
	c.startAll()
	c.sellSeats()

	before := c.sequence()
	c.replace("n1")
	c.waitIncident("readdition", "n1", before, stepDeadline)
	expectAllRecovered(t, followRecoveryPage(t, dir))
}
