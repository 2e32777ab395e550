//go:build linux

package reliability

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/internal/season"
	"dems/test/testscale"
)

var (
	sizeTickets = flag.Int("size-tickets", testscale.Of(20_000, 2_000_000), "tickets of the larger cluster of TestCostsOfSize")
	sizeFolder  = flag.String("size-backups", "", "a folder that keeps the backups of TestCostsOfSize for the next run")
)

// Budgets for memory that must not grow with the number of tickets.
const (
	maxFrontEndGrowthMiB = 64  // for reading the change feed
	maxBackupMiB         = 150 // of demsctl snapshot rotate
)

// TestCostsOfSize restores a year of real sales on one node, and a year with ten times the tickets on another. It
// compares everyday work on the two in turns, and logs the figures.
//
//	DEMS_RELIABILITY=full go test ./test/reliability -v -run CostsOfSize
func TestCostsOfSize(t *testing.T) {
	harness.AloneIfMeasured(t)
	small, large := restoreYear(t, *sizeTickets/10), restoreYear(t, *sizeTickets)

	// Measure the memory first, before other work has raised the peak. Four customers read their changes
	// simultaneously, and then 200 one by one. A year has about one customer for every four tickets, and the
	// 200 are spread over those.
	before := large.peakOf("fe1")
	var visitors sync.WaitGroup
	for visitor := range 4 {
		visitors.Go(func() { large.readRecentChanges(visitor) })
	}
	visitors.Wait()
	for visitor := range 200 {
		large.readRecentChanges(visitor * *sizeTickets / (4 * 200))
	}
	t.Logf("the changes of 204 customers take the front end from %.0f to %.0f MiB", before, large.peakOf("fe1"))
	if large.peakOf("fe1") > before+maxFrontEndGrowthMiB {
		t.Errorf("that is more than %d MiB", maxFrontEndGrowthMiB)
	}

	day := season.New(0).Noon(100).Format(time.DateOnly) // any day of the year
	for _, table := range []struct{ name, rows string }{
		{"an event by its ID", "eventType,eventID,title\nseminar,TOR:performance-1,Hamlet\n"},
		{"an event without an ID", "eventType,date,time,title,capacity\nseminar," + day + ",11:00,Hamlet,30\n"},
		{"a booking in a hall", "eventType,eventID,customerID,category\nseminar,TOR:performance-1,TORC:anna,stalls\n"},
	} {
		path := filepath.Join(t.TempDir(), "table.csv")
		harness.MustSucceed(t, os.WriteFile(path, []byte(table.rows), 0o600))
		compareSizes(small, large, "the preview of "+table.name, func(y *restoredYear) {
			y.ask(http.MethodPost, "/v1/import/preview", table.rows)
		})
		compareSizes(small, large, "the dry run of "+table.name, func(y *restoredYear) {
			y.Demsctl("--user", season.Manager.String(), "--log-dir", "none", "import", "--dry-run", path)
		})
	}
	for _, path := range []string{
		"/v1/trouble", "/v1/events?from=" + day + "&limit=20", "/v1/events/seminar/TOR:performance-1/bookings", "/v1/changes?last=20",
	} {
		compareSizes(small, large, path, func(y *restoredYear) { y.ask(http.MethodGet, path, "") })
	}
	for _, path := range []string{"/v1/cluster", "/metrics"} {
		compareSizes(small, large, path, func(y *restoredYear) {
			if status, body, err := y.Get(path); err != nil || status != http.StatusOK {
				t.Errorf("%s: %d %.500s, %v", path, status, body, err)
			}
		})
	}

	small.backUp()
	large.backUp()
}

// restoredYear is a cluster of one node.
type restoredYear struct {
	*harness.ProcessCluster
	tickets int
}

func restoreYear(t *testing.T, tickets int) *restoredYear {
	folder := *sizeFolder
	if folder == "" {
		folder = t.TempDir()
	}
	path := filepath.Join(folder, fmt.Sprintf("year-%d.backup", tickets))
	if _, err := os.Stat(path); err != nil {
		file, err := os.Create(path + ".tmp")
		harness.MustSucceed(t, err)
		buffer := bufio.NewWriter(file)
		harness.MustSucceed(t, errors.Join(season.New(tickets).WriteBackup(buffer), buffer.Flush(), file.Close()))
		harness.MustSucceed(t, os.Rename(file.Name(), path))
	}

	// An empty GOGC undoes the setting of the Makefile.
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 1), Environment: []string{"GOGC="}}
	harness.RunTool(t, "", harness.Demsd(), "restore", "--from", path, "--data-dir", filepath.Join(c.DataDir, "n1"))
	c.Prepare()
	c.Start("n1")
	c.Start("fe1")
	c.WaitHealthy(15 * time.Minute)
	return &restoredYear{c, tickets}
}

func (y *restoredYear) peakOf(name string) float64 {
	return peakMebibytes(y.Child(name).Command.Process.Pid)
}

// ask sends a request of the manager, which has to succeed.
func (y *restoredYear) ask(method, path, body string) {
	request, _ := http.NewRequestWithContext(y.T.Context(), method, y.URL+path, strings.NewReader(body))
	request.Header.Set("Dems-User", season.Manager.String())
	response, err := y.Client.Do(request)
	if err != nil {
		y.T.Error(err)
		return
	}
	defer response.Body.Close()

	if answer, err := io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK {
		y.T.Errorf("%s: %d %.500s, %v", path, response.StatusCode, answer, err)
	}
}

func (y *restoredYear) readRecentChanges(customer int) {
	y.ask(http.MethodGet, "/v1/changes?last=20&customerID="+season.Customer(customer).String(), "")
}

// compareSizes checks that work takes at most twice as long on large as on small. Below two milliseconds, noise decides.
func compareSizes(small, large *restoredYear, name string, work func(*restoredYear)) {
	const rounds, noise = 9, 2 * time.Millisecond

	var took [2][]time.Duration
	for range rounds {
		for i, y := range []*restoredYear{small, large} {
			began := time.Now()
			work(y)
			took[i] = append(took[i], time.Since(began))
		}
	}

	few, many := slices.Min(took[0]), slices.Min(took[1]) // other work on the machine only adds time
	small.T.Logf("%s: %v, and %v with ten times the tickets", name, harness.Rounded(few), harness.Rounded(many))
	if testscale.Full && many > max(2*few, noise) {
		small.T.Error("that is more than twice as long")
	}
}

// backUp runs the hourly backup.
func (y *restoredYear) backUp() {
	t, folder := y.T, y.T.TempDir()
	command := exec.CommandContext(t.Context(), harness.Demsctl(), "--endpoint", y.URL, "snapshot", "rotate", folder)
	command.Env = append(os.Environ(), "GOGC=", "DEMS_KEY="+y.TokenKey())
	var output strings.Builder
	command.Stderr = &output

	// The kernel's own figure for a child includes the memory of this process, from before the exec.
	began, peak, ended := time.Now(), 0.0, make(chan error)
	harness.MustSucceed(t, command.Start())
	go func() { ended <- command.Wait() }()
	for isRunning := true; isRunning; {
		select {
		case <-time.After(10 * time.Millisecond):
			peak = max(peak, peakMebibytes(command.Process.Pid))
		case err := <-ended:
			if isRunning = false; err != nil {
				t.Fatalf("%v: %s", err, &output)
			}
		}
	}

	t.Logf("%d tickets: a backup of %.0f MiB takes %v, %v of demsctl's processor time, and %.0f MiB in demsctl",
		y.tickets, mebibytes(harness.BytesIn(t, folder)), time.Since(began).Round(time.Millisecond),
		command.ProcessState.UserTime()+command.ProcessState.SystemTime(), peak)
	data := filepath.Join(y.DataDir, "n1")
	t.Logf("the node's peak is %.0f MiB; its snapshots have %.0f MiB, and its history %.0f", y.peakOf("n1"),
		mebibytes(harness.BytesIn(t, filepath.Join(data, "snapshots"))), mebibytes(harness.BytesIn(t, filepath.Join(data, "history"))))
	if peak > maxBackupMiB {
		t.Errorf("the backup takes more than %d MiB", maxBackupMiB)
	}
}
