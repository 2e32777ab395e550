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

// TestReleasedClientAtTheBoxOffice runs a program that knows nothing of titles, holds and waiting lists
// on events that have them.
func TestReleasedClientAtTheBoxOffice(t *testing.T) {
	t.Parallel()
	source, shop := releasedSource(t), filepath.Join(t.TempDir(), "shop")
	mustSucceed(t, os.CopyFS(filepath.Join(source, "shop"), os.DirFS("testdata/shop")))
	runTool(t, source, "go", "build", "-o", shop, "./shop")

	c := startDev(t, t.TempDir())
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
