package main

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"dems/client"
	"dems/cmd/internal/cli"
	"dems/test/cutproxy"
)

// runBehind runs a command line of the manager TORM0001 through a proxy.
func runBehind(t *testing.T, proxy http.RoundTripper, line, stdin string) (stdout string, status int) {
	variables := map[string]string{"DEMS_ENDPOINTS": "http://127.0.0.1", "DEMS_LOG_DIR": "none", "DEMS_USER": "TORM0001"}

	var output strings.Builder
	p := &cli.Program{Stdin: strings.NewReader(stdin), Stdout: &output, Stderr: io.Discard, Transport: proxy}
	p.Getenv = func(name string) string { return variables[name] }

	status = cli.ExitStatus(execute(p, t.Context(), newRoot(p), splitWords(line)))
	return output.String(), status
}

// everyCut calls a function for each place at which an answer can be cut, with a new front end that survives the
// cut and with one that dies. The status is 3 or 4, or it is 0 and the result is that of a run without a cut.
func everyCut(t *testing.T, try func(t *testing.T, proxy *cutproxy.Proxy) (result string, status int)) {
	synctest.Test(t, func(t *testing.T) {
		for _, dies := range []bool{false, true} {
			var want string
			for proxy := range cutproxy.Every(t) {
				proxy.FrontEnd, proxy.Dies = cutproxy.NewFrontEnd(t), dies

				got, status := try(t, proxy)
				if !proxy.HasCut() {
					want = got
				}

				isWhole := status == cli.ExitDone && got == want
				isNoticed := status >= cli.ExitUnavailable && proxy.HasCut()
				if !isWhole && !isNoticed {
					t.Errorf("%v: status %d with\n%.500q\nwant\n%.500q", proxy, status, got, want)
				}
			}
		}
	})
}

func TestCutAnswersAreNotPrintedAsWhole(t *testing.T) {
	for _, line := range []string{"log TOR", "event list seminar", "export bookings seminar/TORM100531"} {
		t.Run(line, func(t *testing.T) {
			everyCut(t, func(t *testing.T, proxy *cutproxy.Proxy) (string, int) {
				stdout, status := runBehind(t, proxy, line, "")
				return fmt.Sprint(strings.Count(stdout, "\n"), " lines of ", len(stdout), " bytes"), status
			})
		})
	}
}

func TestCutExportLeavesNoTable(t *testing.T) {
	for _, format := range []string{"csv", "xlsx", "ndjson"} {
		t.Run(format, func(t *testing.T) {
			everyCut(t, func(t *testing.T, proxy *cutproxy.Proxy) (string, int) {
				stdout, status := runBehind(t, proxy, "export bookings --format "+format, "")
				if status != cli.ExitDone && stdout != "" {
					t.Errorf("%v: the output is %q", proxy, stdout)
				}

				// Workbooks with the same rows differ in their bytes.
				read, _ := runBehind(t, &cutproxy.Proxy{FrontEnd: proxy.FrontEnd}, "import - --dry-run", stdout)
				return read, status
			})
		})
	}
}

// TestLongExportThatIsCutCannotBeImported cuts an export of which rows have been written already.
func TestLongExportThatIsCutCannotBeImported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		whole := &cutproxy.Proxy{FrontEnd: cutproxy.NewFrontEnd(t)}
		table := "eventID,eventType,capacity,description\n"
		for year := 40; year < 80; year++ {
			table += fmt.Sprintf("TORM1005%d,seminar,5,%s\n", year, strings.Repeat("a", 2000))
		}
		if stdout, status := runBehind(t, whole, "import -", table); status != cli.ExitDone {
			t.Fatalf("status %d: %s", status, stdout)
		}

		lacksLastLine := &cutproxy.Proxy{FrontEnd: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			recorder := httptest.NewRecorder()
			whole.FrontEnd.ServeHTTP(recorder, r)
			maps.Copy(w.Header(), recorder.Header())

			lines := strings.TrimSuffix(recorder.Body.String(), "\n")
			io.WriteString(w, lines[:strings.LastIndex(lines, "\n")+1])
		})}

		for _, format := range []string{"csv", "ndjson"} {
			stdout, status := runBehind(t, lacksLastLine, "export events --format "+format, "")
			if status != cli.ExitUnavailable || !strings.HasSuffix(stdout, "\n\"INCOMPLETE: the export broke off here\n") {
				t.Errorf("%s: status %d, and the output ends with %q", format, status, stdout[max(0, len(stdout)-80):])
			}
			if _, status := runBehind(t, whole, "import - --dry-run", stdout); status != cli.ExitUsage {
				t.Errorf("%s: the import of the cut table has the status %d", format, status)
			}
		}
	})
}

func TestCutAnswersDoNotMisleadAnImport(t *testing.T) {
	const table = "eventID,eventType,capacity\nTORM100531,seminar,30\nTORA100531,seminar,12\nTORE100531,seminar,5\n"

	everyCut(t, func(t *testing.T, proxy *cutproxy.Proxy) (string, int) {
		report, status := runBehind(t, proxy, "import -", table)
		events, _ := runBehind(t, &cutproxy.Proxy{FrontEnd: proxy.FrontEnd}, "export events", "")
		return report + events, status
	})
}

func TestCutBackupLeavesNoFile(t *testing.T) {
	everyCut(t, func(t *testing.T, proxy *cutproxy.Proxy) (string, int) {
		folder := t.TempDir()
		path := filepath.Join(folder, "backup")
		_, status := runBehind(t, proxy, "snapshot save "+path, "")

		if files, _ := os.ReadDir(folder); status != cli.ExitDone && len(files) > 0 {
			t.Errorf("%v: %v is left", proxy, files)
		}
		_, err := client.VerifyBackup(path)
		return fmt.Sprint(err), status
	})
}

// TestCutPagesMoveNoCursor runs demsctl again after a failure. Both runs together print every change once.
func TestCutPagesMoveNoCursor(t *testing.T) {
	everyCut(t, func(t *testing.T, proxy *cutproxy.Proxy) (string, int) {
		line := "changes --cursor " + filepath.Join(t.TempDir(), "cursor")

		first, status := runBehind(t, proxy, line, "")
		rest := ""
		if status == cli.ExitUnavailable {
			rest, status = runBehind(t, &cutproxy.Proxy{FrontEnd: proxy.FrontEnd}, line, "")
		}
		return fmt.Sprint(strings.Count(first+rest, "\n"), " changes"), status
	})
}

func TestCutPagesLoseNoWebhook(t *testing.T) {
	var received atomic.Int64
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { received.Add(1) }))
	defer receiver.Close()

	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	frontEnd := cutproxy.NewFrontEnd(t)
	for proxy := range cutproxy.Every(t) {
		proxy.FrontEnd = frontEnd
		cursor := filepath.Join(t.TempDir(), "cursor")

		line := fmt.Sprintf("changes --timeout 1m --post %s --cursor %s --secret-file %s", receiver.URL, cursor, secret)
		_, status := runBehind(t, proxy, line, "")
		if webhooks := received.Swap(0); status != cli.ExitDone || webhooks != 5 {
			t.Errorf("%v: status %d after %d of 5 webhooks", proxy, status, webhooks)
		}
	}
}
