package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/creack/pty"

	"dems/cmd/internal/cli"
)

const (
	galaFile = "2025-05-10_seminar_TOR-gala.csv"
	galaList = "\ufeff" + `eventType,eventID,date,title,customerID,orderID,category,place,ticket,checkedIn,capacity,seatsPerCustomer
seminar,TOR:gala,2025-05-10,"'=Gala, ""live""",TORC:ann,abo,,,1,TIME,9,4
seminar,TOR:gala,2025-05-10,"'=Gala, ""live""",TORC:ann,abo,,,2,,,
`
	talkFile = "2025-06-01_seminar_TORM010625.csv"
	talkList = "\ufeff" + `eventType,eventID,date,title,customerID,orderID,category,place,ticket,checkedIn,capacity
seminar,TORM010625,2025-06-01,,TORC0007,,,,4,,2
`
)

// pastSeason is a cluster with two events that are over and one that is not, and a folder for their lists.
type pastSeason struct {
	*theatre
	folder string
}

func newPastSeason(t *testing.T) pastSeason {
	t.Helper()
	s := pastSeason{theatre: &theatre{t: t, frontEnd: newFrontEnd(t)}, folder: filepath.Join(t.TempDir(), "lists")}
	s.getenv = environment(t, s.frontEnd, "DEMS_USER", "TORM0001")

	for _, line := range []string{
		`event add seminar/TOR:gala --date 2025-05-10 --capacity 9 --seats-per-customer 4 --title '=Gala, "live"'`,
		"event add seminar/TORM010625 --capacity 2",
		"event add seminar/TOR:next --date 2098-01-01 --capacity 9",
		"order put abo seminar/TOR:gala=2 seminar/TOR:next=1 --customer TORC:ann",
		"book seminar/TORM010625 --customer TORC0007",
		"check-in seminar/TOR:gala --ticket 1",
	} {
		s.do(cli.ExitDone, line)
	}
	return s
}

func (s pastSeason) archiving(more ...string) []string {
	return append([]string{"event", "archive", "--before", "2099-01-01", "--to", s.folder}, more...)
}

// files returns the content of the folder, with TIME for instants.
func (s pastSeason) files() map[string]string {
	entries, _ := os.ReadDir(s.folder) // it need not exist
	files := make(map[string]string)
	for _, entry := range entries {
		content, err := os.ReadFile(filepath.Join(s.folder, entry.Name()))
		if err != nil {
			s.t.Fatal(err)
		}
		files[entry.Name()] = exactInstantPattern.ReplaceAllString(string(content), "TIME")
	}
	return files
}

var exactInstantPattern = regexp.MustCompile(`20\d\d-\d\d-\d\dT[\d:.]+Z`)

func (s pastSeason) wantFiles(want map[string]string) {
	s.t.Helper()
	if got := s.files(); !maps.Equal(got, want) {
		s.t.Errorf("the folder has\n%q\nwant\n%q", got, want)
	}
}

func (s pastSeason) has(id string) bool {
	return strings.Contains(s.do(cli.ExitDone, "event list seminar"), id)
}

// run runs a command line with some input, and returns all its output.
func (s pastSeason) run(status int, stdin io.Reader, arguments ...string) string {
	s.t.Helper()
	var output strings.Builder
	if got := run(s.t.Context(), arguments, stdin, &output, &output, s.getenv); got != status {
		s.t.Fatalf("%s: exit status %d, want %d\n%s", arguments, got, status, &output)
	}
	return output.String()
}

// through returns the URL of a proxy that lets a function handle each request.
func (s pastSeason) through(handle func(request *http.Request, serve func())) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handle(r, func() { s.frontEnd.ServeHTTP(w, r) })
	}))
	s.t.Cleanup(proxy.Close)
	return proxy.URL
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in\n%s", part, text)
		}
	}
}

func TestArchiveRemovesWhatAKilledRunHasLeft(t *testing.T) {
	t.Parallel()
	s := newPastSeason(t)
	want := map[string]string{galaFile: galaList, talkFile: talkList, "notes.tmp": "half"}

	for range 2 { // the second run finds no event to archive
		if err := os.MkdirAll(s.folder, 0o700); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{".dems-1.tmp", "notes.tmp"} {
			if err := os.WriteFile(filepath.Join(s.folder, name), []byte("half"), 0o600); err != nil {
				t.Fatal(err)
			}
		}

		s.run(cli.ExitDone, nil, s.archiving("--dry-run")...)
		if s.files()[".dems-1.tmp"] == "" {
			t.Error("a dry run has removed a file")
		}
		s.run(cli.ExitDone, nil, s.archiving("--yes")...)
		s.wantFiles(want)
	}
}

func TestArchiveAsksAndSaves(t *testing.T) {
	t.Parallel()
	s := newPastSeason(t)

	wantAll(t, s.run(cli.ExitDone, nil, s.archiving("--dry-run")...),
		`Would archive: seminar/TOR:gala (2025-05-10, =Gala, "live"): 2 tickets, 1 used`, "seminar/TOR:next is not over yet",
		"seminar/TORM010625 (2025-06-01): 1 ticket, 0 used; it has no check-ins", "2 events with 3 tickets")
	wantAll(t, s.run(cli.ExitUsage, strings.NewReader(""), s.archiving()...), "it has no check-ins", "--yes")
	wantAll(t, s.run(cli.ExitRefused, strings.NewReader("no\n"), s.archiving()...), "nothing was changed")
	s.wantFiles(nil)

	wantAll(t, s.run(cli.ExitDone, strings.NewReader("y\n"), s.archiving()...), "Archived: seminar/TOR:gala", galaFile)
	s.wantFiles(map[string]string{galaFile: galaList, talkFile: talkList})
	wantAll(t, s.do(cli.ExitDone, "order show abo --customer TORC:ann"), "TOR:next")
	wantAll(t, s.do(cli.ExitDone, "changes"), "archived with 2 tickets, 1 used", "order abo of TORC:ann continues without it")

	s.do(cli.ExitDone, "event add seminar/TORM010625 --capacity 5")
	s.run(cli.ExitDone, nil, s.archiving("--yes")...)
	header, _, _ := strings.Cut(talkList, "\n")
	s.wantFiles(map[string]string{
		galaFile: galaList, talkFile: talkList,
		"2025-06-01_seminar_TORM010625.2.csv": header + "\nseminar,TORM010625,2025-06-01,,,,,,,,5\n",
	})
}

func TestArchivedListHasTicketTypes(t *testing.T) {
	t.Parallel()
	s := newPastSeason(t)
	s.do(cli.ExitDone, "event add seminar/TOR:gala --ticket-types Adult,=1+1")
	s.do(cli.ExitDone, "order put abo seminar/TOR:gala=2 --customer TORC:ann --ticket-types Adult,=1+1")
	s.do(cli.ExitDone, "event add seminar/TOR:gala --ticket-types Adult")

	s.run(cli.ExitDone, nil, s.archiving("--yes")...)
	s.wantFiles(map[string]string{talkFile: talkList, galaFile: "\ufeff" +
		`eventType,eventID,date,title,customerID,orderID,category,place,ticket,checkedIn,capacity,seatsPerCustomer,ticketTypes,ticketType
seminar,TOR:gala,2025-05-10,"'=Gala, ""live""",TORC:ann,abo,,,1,TIME,9,4,Adult,Adult
seminar,TOR:gala,2025-05-10,"'=Gala, ""live""",TORC:ann,abo,,,2,,,,,'=1+1
`})
}

func TestArchiveLeavesWhatHasChanged(t *testing.T) {
	t.Parallel()
	s := newPastSeason(t)
	url := s.through(func(request *http.Request, serve func()) {
		if request.Method == http.MethodDelete && strings.Contains(request.URL.Path, "gala") {
			s.do(cli.ExitDone, "check-in seminar/TOR:gala --ticket 2")
		}
		serve()
	})

	wantAll(t, s.run(cli.ExitRefused, nil, s.archiving("--yes", "--endpoint", url)...), "not archived: seminar/TOR:gala",
		galaFile+" is outdated")
	if !s.has("TOR:gala") || s.has("TORM010625") {
		t.Error("the event with the late scan has to stay, and no other")
	}

	wantAll(t, s.run(cli.ExitDone, nil, s.archiving("--yes")...), "Archived: seminar/TOR:gala", "TOR-gala.2.csv")
	s.wantFiles(map[string]string{
		galaFile: galaList, talkFile: talkList,
		"2025-05-10_seminar_TOR-gala.2.csv": strings.Replace(galaList, ",2,,,", ",2,TIME,,", 1),
	})
}

func TestInterruptedArchiveSaysWhatIsUnknown(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		method, path, says string
		status             int
	}{
		{http.MethodGet, "/bookings", "Interrupted. No guest list was lost.", cli.ExitUnavailable},
		{http.MethodDelete, "gala", "Interrupted. It is not known whether seminar/TOR:gala was archived", cli.ExitIndeterminate},
	} {
		s := newPastSeason(t)
		ctx, interrupt := context.WithCancel(t.Context())
		ended := make(chan struct{})
		url := s.through(func(request *http.Request, serve func()) {
			serve()
			if request.Method == test.method && strings.HasSuffix(request.URL.Path, test.path) {
				interrupt()
				<-ended // the answer is sent when the handler returns
			}
		})

		var output strings.Builder
		status := run(ctx, s.archiving("--yes", "--endpoint", url), nil, &output, &output, s.getenv)
		close(ended)
		interrupt()

		wantAll(t, output.String(), "demsctl: "+test.says, "Run the command again")
		if status != test.status || strings.Contains(output.String(), "--wait") {
			t.Errorf("%s: exit status %d, want %d\n%s", test.method, status, test.status, &output)
		}

		s.run(cli.ExitDone, nil, s.archiving("--yes")...)
		s.wantFiles(map[string]string{galaFile: galaList, talkFile: talkList})
	}
}

func TestArchiveNeedsItsFolder(t *testing.T) {
	t.Parallel()
	s := newPastSeason(t)
	if err := os.WriteFile(s.folder, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	wantAll(t, s.run(cli.ExitUsage, nil, s.archiving("--yes")...), "nothing was archived")
	if !s.has("TOR:gala") {
		t.Error("an event is archived without its list")
	}
}

// TestKilledArchiveLosesNoList kills the process before and after each request that reads a list or archives an event.
func TestKilledArchiveLosesNoList(t *testing.T) {
	t.Parallel()
	for step := range int32(8) {
		t.Run(fmt.Sprint(step), func(t *testing.T) {
			t.Parallel()
			s := newPastSeason(t)
			started := make(chan *os.Process, 1)

			var steps atomic.Int32
			pass := func() (isAlive bool) {
				if steps.Add(1)-1 == step {
					_ = (<-started).Kill() // Wait tells
				}
				return steps.Load() <= step
			}
			url := s.through(func(request *http.Request, serve func()) {
				isStep := request.Method == http.MethodDelete || strings.HasSuffix(request.URL.Path, "/bookings")
				switch {
				case !isStep:
					serve()
				case pass():
					serve() // the answer is sent when the handler returns
					pass()
				}
			})

			command := exec.Command("demsctl", s.archiving("--yes", "--endpoint", url, "--user", "TORM0001", "--log-dir", "none")...)
			if err := command.Start(); err != nil {
				t.Fatal(err)
			}
			started <- command.Process
			if err := command.Wait(); err == nil || command.ProcessState.Exited() {
				t.Fatalf("it was not killed: %v", err)
			}

			files := s.files()
			if !s.has("TOR:gala") && files[galaFile] != galaList || !s.has("TORM010625") && files[talkFile] != talkList {
				t.Errorf("an event is gone, and the folder has %q", slices.Sorted(maps.Keys(files)))
			}

			s.run(cli.ExitDone, nil, s.archiving("--yes")...)
			s.wantFiles(map[string]string{galaFile: galaList, talkFile: talkList})
		})
	}
}

// typing returns a terminal at which somebody has typed a line.
func typing(t *testing.T, line string) *os.File {
	t.Helper()
	control, terminal, err := pty.Open()
	if err == nil {
		_, err = control.WriteString(line + "\n")
	}
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { _, _ = control.Close(), terminal.Close() })
	return terminal
}

func TestRemovalAsksAboutUsedTickets(t *testing.T) {
	t.Parallel()
	s := newPastSeason(t)
	remove := splitWords("event remove seminar/TOR:gala --bookings cancel")

	wantAll(t, s.run(cli.ExitRefused, typing(t, ""), remove...), "cancel 2 tickets", "has 1 used ticket", "nothing was changed")
	wantAll(t, s.run(cli.ExitDone, typing(t, "yes"), remove...), "cancelled", "1 used")
}

func TestRemovalAsksBeforeArchivingWithoutList(t *testing.T) {
	t.Parallel()
	s := newPastSeason(t)
	remove := func(rest string) []string { return splitWords("event remove --bookings archive seminar/" + rest) }

	wantAll(t, s.run(cli.ExitRefused, typing(t, "no"), remove("TORM010625")...),
		"has 1 ticket", "without saving a guest list", "demsctl event archive", "nothing was changed")
	s.run(cli.ExitDone, typing(t, "no"), remove("TORM010625 --yes")...)
	s.run(cli.ExitDone, strings.NewReader(""), remove("TOR:gala")...)

	s.do(cli.ExitDone, "event add seminar/TORM020625 --capacity 2")
	s.run(cli.ExitDone, typing(t, "no"), remove("TORM020625")...)
}

func TestImportWarnsOfEventsThatBecomeOver(t *testing.T) {
	t.Parallel()
	s := newPastSeason(t)
	s.do(cli.ExitDone, "event add seminar/TOR:fair --date 2025-05-10 --end-date 2098-01-01 --capacity 9")

	const (
		table = "eventID,eventType,date,endDate,startTime\n"
		line  = `{"op":"addEvent","eventType":"seminar","capacity":9,"eventID":`
	)
	for _, test := range []struct{ content, moved string }{
		{table + "TOR:next,seminar,2025-06-14,,19:30", "TOR:next of 2098-01-01"},
		{table + "TOR:fair,seminar,2025-05-10,2025-05-12,", "TOR:fair of 2025-05-10"},
		{line + `"TOR:next","date":"2025-06-14"}`, "TOR:next of 2098-01-01"},
		{line + `"TOR:fair","endDate":null}`, "TOR:fair of 2025-05-10"},
		{table + "TOR:fair,seminar,2025-05-11,,", ""}, // it keeps its end
		{table + "TOR:gala,seminar,2025-05-11,,", ""}, // it is over already
		{table + "TOR:next,seminar,,,19:30", ""},
		{line + `"TOR:fair","date":"2025-05-12"}`, ""},
	} {
		path := filepath.Join(t.TempDir(), "season")
		if err := os.WriteFile(path, []byte(test.content+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}

		if test.moved == "" {
			s.run(cli.ExitDone, typing(t, "n"), "import", path)
			continue
		}
		wantAll(t, s.run(cli.ExitRefused, typing(t, "n"), "import", path),
			"moves the existing event seminar/"+test.moved, "puts 1 event in the past? [y/N]")
	}
}

func TestImportWarnsOfEventsThatAreOver(t *testing.T) {
	t.Parallel()
	for name, content := range map[string]string{
		"old.csv": "eventID,eventType,date,capacity\nTOR:gala,seminar,2025-05-10,9\nTOR:old,seminar,2025-05-11,9\n" +
			"TOR:new,seminar,2098-05-11,9\nTORM020625,seminar,,9\n",
		"old.ndjson": `{"op":"addEvent","eventType":"seminar","eventID":"TOR:gala","date":"2025-05-10","capacity":9}
{"op":"addEvent","eventType":"seminar","eventID":"TOR:old","date":"2025-05-11","capacity":9}
{"op":"addEvent","eventType":"seminar","eventID":"TOR:new","date":"2098-05-11","capacity":9}
`,
	} {
		s, path := newPastSeason(t), filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}

		const warning = "the new event seminar/TOR:old in "
		wantAll(t, s.run(cli.ExitRefused, typing(t, "n"), "import", path), warning, "[y/N]")
		if s.has("TOR:new") {
			t.Errorf("%s is imported against the answer", name)
		}
		wantAll(t, s.run(cli.ExitDone, strings.NewReader(""), "import", path), warning, "Imported")
	}
}

func TestSalesEndWithTheEvent(t *testing.T) {
	t.Parallel()
	s := newPastSeason(t)

	s.want(cli.ExitDone, "settings --close-when-over", "Monthly limit: 3\nClose when over: yes\nClose at end: no\nOffline doors: no\n")
	s.want(cli.ExitDone, "settings --monthly-limit none", "Monthly limit: none\nClose when over: yes\nClose at end: no\nOffline doors: no\n")
	wantAll(t, s.run(cli.ExitRefused, nil, "book", "seminar/TOR:gala", "--user", "TORC:bob"), "sales_closed")
	s.do(cli.ExitDone, "book seminar/TOR:gala --customer TORC:bob")

	s.want(cli.ExitDone, "settings --close-when-over=false", "Monthly limit: none\nClose when over: no\nClose at end: no\nOffline doors: no\n")
	if listed := s.do(cli.ExitDone, "event list --on-sale"); !strings.Contains(listed, "TOR:next") || strings.Contains(listed, "TOR:gala") {
		t.Errorf("on sale are:\n%s", listed)
	}
}
