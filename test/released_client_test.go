//go:build linux

package test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dems/test/internal/release"
)

// script runs lines in the shell of a demsctl, as a manager in Toronto, and returns the output.
func (c *members) script(program string, lines ...string) string {
	c.t.Helper()
	got := runCommand(c.t, func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, program,
			"--endpoint", c.url, "--user", "TORM0001", "--log-dir", "none", "--timeout", "1m", "shell")
		command.Stdin = strings.NewReader(strings.Join(lines, "\n"))
		return command
	})

	if got.status != 0 {
		c.t.Fatal(got)
	}
	return got.stdout
}

// buildAgainst compiles a program of testdata against the source of a release.
func buildAgainst(t *testing.T, r release.Release, name string) string {
	source, program := releasedSource(t, r), filepath.Join(t.TempDir(), name)
	mustSucceed(t, os.CopyFS(filepath.Join(source, name), os.DirFS(filepath.Join("testdata", name))))
	runTool(t, source, "go", "build", "-o", program, "./"+name)
	return program
}

// TestReleasedClientAtTheBoxOffice runs programs with the Go client of each release. The first one
// knows nothing of titles, holds and waiting lists, and works on events that have them.
func TestReleasedClientAtTheBoxOffice(t *testing.T) { eachRelease(t, runReleasedClient) }

func runReleasedClient(t *testing.T, r release.Release) {
	shop, consumer := buildAgainst(t, r, "shop"), ""
	if r.Level >= 2 {
		consumer = buildAgainst(t, r, "consumer")
	}

	for level := 2; level <= highestLevel; level++ {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			c := startDev(t, t.TempDir(), fmt.Sprint("DEMSD_LEVEL=", level))
			c.expectReleasedShop(shop)
			if consumer != "" {
				c.expectReleasedConsumer(consumer, level, r.Level)
			}
		})
	}
}

func (c *members) expectReleasedShop(shop string) {
	t := c.t
	c.script(demsctl(),
		`event add seminar/TORM100531 --capacity 2 --title '<script>' --start-time 9:00 --offer-seconds 3600`,
		`event add seminar/TORA100531 --capacity 5 --title 'Café "Zoë"; 東京' --closes 2099-01-01T00:00:00Z`,
		`hold seminar/TORM100531 --customer MTLC0001 --seconds 3600`,
		`hold seminar/TORM100531 --customer MTLC0002 --seconds 3600`,
		`waitlist join seminar/TORM100531 --customer MTLC0003`)

	want := `listed TORM100531 2 0 0
listed TORA100531 5 0 5
browsed 2
scheduled 0
refused event_full
booked the held seat
booked a free seat
updated the capacity
would move 1
removed MTLC0001 rebooked TORA100531
`
	c.waitBrowsed("TORA100531")
	if got := runProgram(t, shop, c.url); got.status != 0 || got.stdout != want {
		t.Errorf("%v\nwant\n%s", got, want)
	}

	// The new capacity has left the details alone.
	got := c.script(demsctl(), "event show seminar/TORA100531")
	if !strings.Contains(got, "capacity 9, booked 2,") || !strings.Contains(got, `Café "Zoë"; 東京`) {
		t.Errorf("the event is now\n%s", got)
	}
}

// expectReleasedConsumer runs a program that uses what level 2 has brought to the client. Its last step
// saves a backup, which it calls newer if it does not know the cluster's level.
func (c *members) expectReleasedConsumer(consumer string, level, knownLevel int) {
	want := `exported 3 of 3 lines
created Hamlet
refused precondition_failed
batch 1 201
batch 2 201
batch 3 409
released
changed addEvent 0
changed holdSeat 0
changed joinWaitlist 0
changed releaseHold 1
followed cancelEvent
refused history_gone
logged 7
`
	got := runProgram(c.t, consumer, c.url, filepath.Join(c.t.TempDir(), "backup"))
	endsRight := got.status != 0 && strings.Contains(got.stderr, "newer")
	if level <= knownLevel {
		want, endsRight = want+fmt.Sprintln("saved level", level), got.status == 0
	}
	if !endsRight || got.stdout != want {
		c.t.Errorf("%v\nwant\n%s", got, want)
	}
}

// waitBrowsed waits until pages of events, which may be a second old, have an event.
func (c *members) waitBrowsed(id string) {
	c.t.Helper()
	eventually(c.t, readyDeadline, "browsing shows "+id, func() error {
		_, page, err := c.get("/v1/events")
		if err == nil && !strings.Contains(string(page), id) {
			err = fmt.Errorf("the page is %s", page)
		}
		return err
	})
}
