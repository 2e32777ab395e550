package main

import (
	"io"
	"strings"
	"testing"

	"dems"
	"dems/cmd/internal/cli"
)

// managerEnvironment returns the environment of a manager in Toronto, in a new cluster.
func managerEnvironment(t *testing.T) func(string) string {
	t.Helper()
	return environment(t, newFrontEnd(t), "DEMS_USER", "TORM0001")
}

func TestTitlesStayText(t *testing.T) {
	for _, title := range []string{
		"=1+1", "<script>", `Café "Zoë"; 東京`, "“Hamlet”, Zoë’s cut", "~/100%s #1", "東京\u3000👩\u200d🔬\u00a0!",
	} {
		getenv := managerEnvironment(t)
		output := wantRun(t, getenv, "event add seminar/TORM100519 --capacity 1 --title '"+title+"'", cli.ExitDone, "shell")
		wantText(t, output, " "+title+"\n")

		wantRun(t, getenv, "", cli.ExitDone, "book", "seminar/TORM100519", "--customer", "MTLC0001")
		for _, line := range []string{"event show seminar/TORM100519", "event list", "schedule --customer MTLC0001"} {
			wantText(t, wantRun(t, getenv, "", cli.ExitDone, splitWords(line)...), " "+title+"\n")
		}
		wantText(t, wantRun(t, getenv, "", cli.ExitDone, "event", "list", "--search", title), "TORM100519")
	}
}

func TestDetailsDoNotControlATerminal(t *testing.T) {
	var text strings.Builder
	p := &cli.Program{Stdout: &text, Colour: true}
	event := dems.EventBody{Revision: 3, Details: dems.Details{
		Title: "down", Venue: "a\u202eb\x1b[2J", Description: "one\ttwo\r\nthree\rrevision: 9",
	}}

	if err := p.EmitText(nil, func(page io.Writer) { writeDetails(page, &event) }); err != nil {
		t.Fatal(err)
	}

	want := `  title:        down
  venue:        a�b�[2J
  description:  one two
                three
                revision: 9
  revision:     3
`
	if text.String() != want {
		t.Errorf("got\n%swant\n%s", text.String(), want)
	}
}

func TestEventTableWidensOnce(t *testing.T) {
	var text strings.Builder
	var table eventTable

	for _, event := range []dems.EventBody{{}, {}, {Waiting: 1}, {}, {Held: 1}} {
		table.write(&text, []dems.EventBody{event}, nil)
	}

	if heads := strings.Count(text.String(), "EVENT"); heads != 2 || strings.Count(text.String(), "TITLE") != 1 {
		t.Errorf("got\n%s", text.String())
	}
}

func TestEventTableMakesRoomForLongIDs(t *testing.T) {
	var text strings.Builder
	var table eventTable

	long := dems.EventID{City: dems.City{'T', 'O', 'R'}, Name: strings.Repeat("a", dems.MaxOwnNameBytes)}
	table.write(&text, []dems.EventBody{{}, {ID: long}}, nil)
	table.write(&text, []dems.EventBody{{}}, nil)

	lines := strings.Split(strings.TrimSpace(text.String()), "\n")
	for _, line := range lines {
		if len(lines) != 4 || len(line) != len(lines[0]) {
			t.Fatalf("got\n%s", text.String())
		}
	}
}
