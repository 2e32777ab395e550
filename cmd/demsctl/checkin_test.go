package main

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"dems"
	"dems/cmd/internal/cli"
	"dems/test/fakecluster"
)

const atGate = "--user TORD:gate check-in seminar/TOR:gala "

// sell books tickets 1 and 2 for the gala and 3 for the talk, and returns their codes.
func (h *theatre) sell() []string {
	h.t.Helper()
	output := h.do(cli.ExitDone, "--user TORC:1 order put cart seminar/TOR:gala/box=2")
	output += h.do(cli.ExitDone, "--user TORC:1 order put talk seminar/TORM100531")

	codes := codePattern.FindAllString(output, -1)
	if len(codes) != 3 {
		h.t.Fatalf("got\n%s", output)
	}
	return codes
}

func TestCheckInAndUndo(t *testing.T) {
	h := newTheatre(t)
	codes := h.sell()

	const admitted = "Checked in: ticket 1 of seminar/TOR:gala for TORC:1, box, order cart\n"
	h.want(cli.ExitDone, atGate+codes[0], admitted)
	wantText(t, masked(h.do(cli.ExitRefused, atGate+codes[0])), "ticket 1 was checked in at TIME by TORD:gate\n")
	wantText(t, h.do(cli.ExitDone, "event show seminar/TOR:gala"), ", checked in 1\n")
	wantText(t, h.do(cli.ExitDone, "--user TORD:gate event list"), "CHECKED IN")
	wantText(t, masked(h.do(cli.ExitDone, "event bookings seminar/TOR:gala")), "ticket 1  box, order cart, checked in TIME\n")
	wantText(t, h.do(cli.ExitRefused, "--user TORC:1 ticket cancel 1"), "already_checked_in")

	wantText(t, h.do(cli.ExitDone, atGate+"--undo 1"), "No longer checked in: ticket 1 ")
	wantText(t, h.do(cli.ExitRefused, atGate+"--undo 1"), "not_checked_in")
	h.want(cli.ExitDone, "check-in TOR:gala seminar "+strings.ToLower(codes[0][:9]+" "+codes[0][9:20]+"-"+codes[0][20:]),
		admitted)
	wantText(t, h.do(cli.ExitRefused, atGate+codes[2]), "wrong_event")
	wantText(t, h.do(cli.ExitRefused, atGate+"12345"), "unknown_ticket")
}

func TestMistakesAtTheDoorRepeatNoCode(t *testing.T) {
	getenv := environment(t, newFrontEnd(t), "DEMS_USER", "TORD:gate")

	for line, want := range map[string]string{
		"check-in CODE":                             "EVENT is missing",
		"check-in TOR:gala CODE":                    "The event type is missing",
		"check-in play/TOR# CODE":                   "not valid",
		"check-in play/TOR:gala CODE CODE":          "more than one code",
		"check-in play/TOR:gala --undo CODE":        "not the ticket code",
		"check-in play/TOR:gala CODE --undo 1":      "not a ticket code",
		"check-in play/TOR:gala ''":                 "CODE is empty",
		"check-in play/TOR:a --idempotency-key one": "applies to a single scan",
		"ticket cancel CODE":                        "not the ticket code",
	} {
		output := wantRun(t, getenv, "", cli.ExitUsage, splitWords(strings.ReplaceAll(line, "CODE", exampleCode))...)
		wantText(t, output, want)
		if strings.Contains(strings.ToUpper(output), exampleCode) {
			t.Errorf("%s prints %s", line, output)
		}
	}
	wantText(t, wantRun(t, getenv, "", cli.ExitUsage, "check-in", "TOR:gala", exampleCode[:24], exampleCode[24:]), "The event type is missing")
	wantText(t, wantRun(t, getenv, "check-in play/TOR:gala\n", cli.ExitUsage, "shell"), "line 1: CODE is missing")
}

func TestScannerAnswersEachLine(t *testing.T) {
	h := newTheatre(t)
	codes := h.sell()

	scans := codes[0] + "\r" + codes[0] + "\r\n\n" + codes[2] + "\n\x1b[2J" + strings.Repeat("x", maxLineBytes) + "\n" + codes[1]
	want := `   1  ADMIT    ticket 1 of seminar/TOR:gala for TORC:1, box, order cart
   2  REFUSE   already_checked_in: ticket 1 was checked in at TIME by TORD:gate
   4  REFUSE   wrong_event: The ticket is valid, but for another event: seminar/TORM100531.
   5  REFUSE   unknown_ticket: ` + dems.UnknownTicket.Advice() + `
   6  ADMIT    ticket 2 of seminar/TOR:gala for TORC:1, box, order cart
`
	if got := masked(wantRun(t, h.getenv, scans, cli.ExitRefused, splitWords(atGate)...)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}

	got := wantRun(t, h.getenv, scans, cli.ExitRefused, splitWords(atGate+"-o json")...)
	if strings.Count(got, "\n") != 5 || strings.Count(got, `"code":"already_checked_in"`) != 3 {
		t.Errorf("got\n%s", got)
	}

	// A wrong event says nothing about the guest.
	got = wantRun(t, h.getenv, scans, cli.ExitRefused, "check-in", "seminar/TOR:none")
	if !strings.HasPrefix(got, "demsctl: line 1: event_not_found") || strings.Count(got, "\n") != 1 {
		t.Errorf("got\n%s", got)
	}
}

func TestScannerLearnsAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	h := newTheatre(t)
	codes := h.sell()
	before := len(h.frontEnd.Requests())

	// The first call applies the scan and learns nothing. The second is certainly not applied.
	h.frontEnd.Fault(fakecluster.HangAfter, fakecluster.NotOurs)
	synctest.Test(t, func(t *testing.T) {
		var output strings.Builder
		p := &cli.Program{
			Stdin: strings.NewReader(codes[0]), Stdout: &output, Stderr: &output, Getenv: h.getenv,
			Transport: fakecluster.PipesTo(t, h.frontEnd),
		}
		if err := execute(p, t.Context(), newRoot(p), splitWords(atGate)); err != nil {
			t.Error(err)
		}
		synctest.Wait() // for the front end

		wantText(t, output.String(), "the outcome is not known yet")
		wantText(t, output.String(), "   1  ADMIT    ticket 1 ")
	})

	var keys []string
	for _, request := range h.frontEnd.Requests()[before:] {
		if request.Method != http.MethodGet { // the scanner also reads the label of the category
			keys = append(keys, request.Key)
		}
	}
	if len(keys) < 3 || len(slices.Compact(keys)) != 1 {
		t.Errorf("the keys are %q", keys)
	}
}

func TestScannerNeverRefusesWithoutAnAnswer(t *testing.T) {
	h := newTheatre(t)
	codes := h.sell()

	h.frontEnd.Fault(fakecluster.NotOurs)
	got := wantRun(t, h.getenv, codes[0]+"\n"+codes[0], cli.ExitUnavailable, splitWords(atGate)...)
	wantText(t, got, "   1  RESCAN   not checked in: unavailable")
	wantText(t, got, "   2  ADMIT ")

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	h.cluster.Fail(dems.Internal)
	output := &watcher{written: func(string) { interrupt() }}

	status := run(ctx, splitWords(atGate), strings.NewReader(codes[1]), output, output, h.getenv)
	got = output.text.String()
	wantText(t, got, "   1  UNKNOWN ")
	wantText(t, got, "--idempotency-key ")
	if status != cli.ExitIndeterminate || strings.Contains(got, "REFUSE") {
		t.Errorf("exit status %d:\n%s", status, got)
	}
}
