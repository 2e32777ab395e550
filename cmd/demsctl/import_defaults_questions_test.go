package main

import (
	"encoding/json/v2"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"dems/cmd/internal/cli"
)

// questionsIn returns the questions in a JSON report, and their IDs.
func questionsIn(t *testing.T, report string) (questions []map[string]any, ids []string) {
	t.Helper()
	var decoded struct {
		Questions []map[string]any `json:"questions"`
	}
	if err := json.Unmarshal([]byte(report), &decoded); err != nil {
		t.Fatalf("%v in %q", err, report)
	}

	for _, question := range decoded.Questions {
		ids = append(ids, question["id"].(string))
	}
	slices.Sort(ids)
	return decoded.Questions, ids
}

// restPreview returns the body of the front end's preview of file.
func (b *boxOffice) restPreview(file string) string {
	b.t.Helper()
	address := b.variables["DEMS_ENDPOINTS"] + "/v1/import/preview"
	request, _ := http.NewRequestWithContext(b.t.Context(), http.MethodPost, address, strings.NewReader(file))
	request.Header.Set("Dems-User", b.variables["DEMS_USER"])
	request.Header.Set("Content-Type", "application/octet-stream")

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		b.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		b.t.Fatalf("got the status %d, %s and %v", response.StatusCode, body, err)
	}
	return string(body)
}

const vagueProgramme = "Date,Time,Title\n4/3/2098,18:00,Chess\n5/3/2098,18:00,Yoga\n"

func TestDemsctlAndRESTAskTheSameQuestions(t *testing.T) {
	t.Parallel()
	b := newRealBoxOffice(t)

	for file, want := range map[string][]string{
		vagueProgramme:                    {"add-types", "capacity", "date-order", "type"},
		"Date,Title\n2098-03-04,L\x8ea\n": {"encoding"},
	} {
		ofREST, _ := questionsIn(t, b.restPreview(file))
		for _, line := range []string{"-o json import -", "-o json import - --dry-run"} {
			report, _ := b.run(cli.ExitUsage, line, file)
			questions, ids := questionsIn(t, report)
			if !slices.Equal(ids, want) {
				t.Errorf("%s: got the questions %q, want %q", line, ids, want)
			}
			if !reflect.DeepEqual(questions, ofREST) {
				t.Errorf("%s: got\n%v\nbut REST asks\n%v", line, questions, ofREST)
			}
		}
	}
}

func TestImportListsEveryAnswerAndSuggestsACommandThatWorks(t *testing.T) {
	t.Parallel()
	b := newBoxOffice(t)

	said := b.says(cli.ExitUsage, "import -", vagueProgramme, "--date-order dmy:", "--date-order mdy:", "--capacity 100:", "--add-types:")
	_, command, _ := strings.CutLast(said, "\n  demsctl ")
	command, _, _ = strings.Cut(command, "\n")
	b.says(cli.ExitDone, command, vagueProgramme, "2 created")
}

func TestImportSuggestsNoCommandWhileAGuessCouldHarm(t *testing.T) {
	t.Parallel()
	const line, header = "import - --type seminar --capacity 9", "Date,Time,Title,Venue\n"
	b := newBoxOffice(t)
	b.run(cli.ExitDone, line, header+"2098-03-04,18:00,Chess,Hall\n2098-03-05,18:00,Yoga,Hall\n")
	before := b.contents()

	const edited = header + "2098-03-04,18:30,Chess,Hall\n2098-03-05,18:00,Pilates,Hall\n2098-03-09,18:00,Jazz,Hall\n"
	said := b.says(cli.ExitUsage, line, edited, "--similar update:", "--similar add:")
	if strings.Contains(said, "--skip-invalid") || strings.Contains(said, "\n  demsctl ") {
		t.Errorf("got a command or --skip-invalid, want only the choice:\n%s", said)
	}
	if after := b.contents(); !reflect.DeepEqual(after, before) {
		t.Errorf("the import has changed the cluster from\n%v\nto\n%v", before, after)
	}
	b.says(cli.ExitDone, line+" --similar add", edited, "3 created")
}
