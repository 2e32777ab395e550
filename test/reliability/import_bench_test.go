//go:build linux

package reliability

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/internal/importing/sheet"
	"dems/test/internal/harness"
	"dems/test/internal/launch"
)

var importRows = flag.Int("import-rows", 1_000_000, "rows of the large tables of BenchmarkImport")

// BenchmarkImport imports a table, and one with ten times the rows, each into a new cluster of three
// nodes. It reports both times, their ratio, and the most memory that demsctl had, also when it
// imported the large table again.
//
// With short IDs, one city has 328,725 possible events (36,525 days, 3 slots, 3 types), so only a table of bookings
// reaches a million rows.
func BenchmarkImport(b *testing.B) {
	for _, table := range []struct {
		kind dems.ExportKind
		rows int
	}{{dems.ExportBooking, *importRows}, {dems.ExportEvent, min(*importRows, 320_000)}} {
		for _, format := range []sheet.Format{sheet.CSV, sheet.XLSX} {
			b.Run(fmt.Sprintf("%ss/%s/%d", table.kind, format, table.rows), func(b *testing.B) {
				for b.Loop() {
					small, _ := measureImport(b, table.kind, format, table.rows/10)
					large, again := measureImport(b, table.kind, format, table.rows)

					b.ReportMetric(small.seconds, "s-tenth")
					b.ReportMetric(large.seconds, "s-all")
					b.ReportMetric(large.seconds/small.seconds, "ratio")
					b.ReportMetric(again.seconds, "s-again")
					b.ReportMetric(max(large.mebibytes, again.mebibytes), "peak-MiB")
				}
				b.ReportMetric(0, "ns/op") // hides this metric
			})
		}
	}
}

// importCost is what one run of demsctl import took.
type importCost struct{ seconds, mebibytes float64 }

// seatsPerEvent is how many customers with short IDs a city can have: 0000 to 9999.
const seatsPerEvent = 10_000

func measureImport(b *testing.B, kind dems.ExportKind, format sheet.Format, rows int) (first, again importCost) {
	url, stop := startDevForBenchmark(b)
	defer stop()

	outcome := "created"
	if kind == dems.ExportBooking {
		outcome = "booked"
		events := rows/seatsPerEvent + 1
		runImport(b, url, writeTable(b, dems.ExportEvent, sheet.CSV, events), fmt.Sprint(events, " created"))
	}

	path := writeTable(b, kind, format, rows)
	first = runImport(b, url, path, fmt.Sprint(rows, " ", outcome))
	again = runImport(b, url, path, fmt.Sprint(rows, " unchanged"))
	return first, again
}

func startDevForBenchmark(b *testing.B) (url string, stop func()) {
	dev := exec.Command(harness.Demsd(), "dev", "--data-dir", b.TempDir(), "--listen", "127.0.0.1:0")
	process, url, err := launch.Ready(b.Context(), dev)
	if err != nil {
		b.Fatal(err)
	}
	return url, func() { _ = process.Stop() }
}

// numberedEvent returns a different event in Toronto for each number. A day has nine: three types in each of three
// slots.
func numberedEvent(number int) dems.EventKey {
	date, _ := dems.ParseDate(time.Date(2000, 1, 1+number/9, 0, 0, 0, 0, time.UTC).Format(time.DateOnly))
	id := dems.EventID{City: dems.City{'T', 'O', 'R'}, Slot: dems.Morning + dems.Slot(number/3%3), Date: date}
	return dems.EventKey{Type: dems.EventTypes[number%3], ID: id}
}

func numberedLine(kind dems.ExportKind, number int) dems.ExportLine {
	if kind == dems.ExportEvent {
		details := dems.Details{
			Title: fmt.Sprint("Evening class number ", number), Venue: "Harbour Hall",
			StartTime: dems.NewTimeOfDay(19, 0),
		}
		event := dems.EventView{Key: numberedEvent(number), Capacity: seatsPerEvent, Details: &details}
		return dems.ExportLine{Kind: kind, Event: event}
	}

	event := dems.EventView{Key: numberedEvent(number / seatsPerEvent)}
	customer := dems.UserID{City: event.Key.ID.City, Role: dems.Customer, Number: uint16(number % seatsPerEvent)}
	return dems.ExportLine{Kind: kind, Event: event, Customer: customer}
}

func writeTable(b *testing.B, kind dems.ExportKind, format sheet.Format, rows int) string {
	file, err := os.Create(filepath.Join(b.TempDir(), "table."+string(format)))
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()

	writer, err := sheet.NewWriter(file, format, kind)
	if err != nil {
		b.Fatal(err)
	}
	defer writer.Close()

	for number := range rows {
		if err := writer.Write(numberedLine(kind, number)); err != nil {
			b.Fatal(err)
		}
	}
	if err := writer.Finish(); err != nil {
		b.Fatal(err)
	}
	return file.Name()
}

func runImport(b *testing.B, url, path, want string) (cost importCost) {
	var output strings.Builder
	command := exec.Command(harness.Demsctl(), "import", path, "--endpoint", url, "--user", "TORM0001", "--log-dir", "none")
	command.Stdout, command.Stderr = &output, &output
	command.Env = append(os.Environ(), "GOGC=100") // Go's default, which the Makefile overrides

	start := time.Now()
	if err := command.Start(); err != nil {
		b.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- command.Wait() }()

	for {
		select {
		case <-time.After(20 * time.Millisecond):
			cost.mebibytes = max(cost.mebibytes, peakMebibytes(command.Process.Pid))
		case err := <-ended:
			if err != nil || output.String() != "Imported: "+want+".\n" {
				b.Fatalf("%v, want %s:\n%.2000s", err, want, output.String())
			}
			cost.seconds = time.Since(start).Seconds()
			return cost
		}
	}
}

// peakMebibytes returns the most memory that a running process has had. The figure that wait gives
// would include the memory of this process.
func peakMebibytes(pid int) float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // the process may have ended
	_, rest, _ := strings.Cut(string(status), "VmHWM:")

	var kibibytes float64
	_, _ = fmt.Sscan(rest, &kibibytes)
	return kibibytes / 1024
}
