package main

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

// runExample runs an example in a new cluster with two events and, unless it books, one booking. For
// holds and waits there is a third event, which is full, and for own IDs there are two plays. For orders and
// tickets there is a gala. It returns what the example has printed and what it has written to user logs.
func runExample(t *testing.T, arguments []string) (output, logged string) {
	t.Helper()

	getenv := environment(t, newFrontEnd(t))
	if slices.Contains(arguments, "mail") {
		getenv = environment(t, newMailFrontEnd(t))
	}
	setup := []string{
		"--user TORM2345 event add TORM100519 seminar --capacity 3",
		"--user MTLM0001 event add MTLA110519 conference --capacity 3",
	}
	if slices.Contains(arguments, "set-type") {
		setup = append(setup, "cluster upgrade --yes")
	}
	if !slices.Contains(arguments, "book") {
		setup = append(setup, "--user MTLC0001 book TORM100519 seminar")
	}
	if slices.Contains(arguments, "release") || slices.Contains(arguments, "waitlist") {
		setup = append(setup,
			"--user TORM2345 event add seminar/TORA100519 --capacity 1",
			"--user MTLC0001 hold seminar/TORA100519",
			"--user OTWC0001 waitlist join seminar/TORA100519")
	}
	needsGala := regexp.MustCompile(`TOR:gala| order | ticket |^mail `).MatchString(strings.Join(arguments, " "))
	if needsGala || strings.Contains(strings.Join(arguments, " "), "TOR:") {
		setup = append(setup,
			"--user TORM2345 type add play",
			"--user TORM2345 event add play/TOR:hamlet-0115 --date 2031-01-15 --title Hamlet --capacity 3",
			"--user TORM2345 event add play/TOR:hamlet-0116 --date 2031-01-16 --title Hamlet --capacity 3")
	}
	if slices.Contains(arguments, "contact") {
		setup = append(setup, "--user TORM2345 contact put TORC:48213 --name Lee")
	}
	if slices.Contains(arguments, "plan") {
		setup = append(setup, setUpHalls(t)...)
	}
	if slices.Contains(arguments, "reseat") {
		if err := os.WriteFile("stalls.csv", []byte("section,row,place\nStalls,A,1-4\nStalls,B,1-4\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		setup = append(setup, "--user TORM2345 plan put TOR:stalls stalls.csv",
			"--user TORM2345 event add seminar/TORE100531 --plan TOR:stalls --seats-per-customer 4",
			"--user TORC0001 book seminar/TORE100531 --seats 4")
	}
	for _, line := range setup {
		wantRun(t, getenv, "", cli.ExitDone, splitWords(line+" --log-dir none")...)
	}

	code := ""
	if needsGala {
		code = setUpGala(t, getenv)
	}
	if slices.Contains(arguments, "mail") {
		setUpMail(t, getenv)
	}
	if at := slices.Index(arguments, exampleCode); at >= 0 {
		arguments[at] = code
	}

	output = wantRun(t, getenv, code, cli.ExitDone, arguments...)

	folder := os.DirFS(getenv("DEMS_LOG_DIR"))
	files, _ := fs.Glob(folder, "*.log") // the pattern is valid
	for _, file := range files {
		data, err := fs.ReadFile(folder, file)
		if err != nil {
			t.Fatal(err)
		}
		logged += string(data)
	}
	return output, logged
}

// setUpHalls writes the files that the examples of plans name. It returns the lines that add their plan and event.
func setUpHalls(t *testing.T) []string {
	t.Helper()
	// The content decides how a file is read, and not its name.
	for name, text := range map[string]string{"hall.csv": "row,place\nA,1-3\n", "studio.xlsx": "Row,Seats\nA,3\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	return []string{
		"--user TORM2345 plan put TOR:main hall.csv",
		"--user TORM2345 plan put TOR:globe hall.csv",
		"--user TORM2345 type add play",
		"--user TORM2345 event add play/TOR:hamlet --date 2031-01-14 --plan TOR:globe",
	}
}

// exampleCode is the code in the examples, which no cluster has issued.
const exampleCode = "K7QF2M4XWJ5TZB3HNC6RDYVPGA"

// setUpGala adds an event with the booked order cart-7 and the held order cart-8. It returns the code of the
// first ticket of cart-7, and checks the other two in.
func setUpGala(t *testing.T, getenv func(string) string) (code string) {
	t.Helper()
	do := func(line string) string {
		return wantRun(t, getenv, "", cli.ExitDone, splitWords(line+" --log-dir none")...)
	}

	do("--user TORM2345 event add play/TOR:gala --date 2031-02-01 --capacity 30 --seats-per-customer 8 " +
		"--categories stalls=30,student=5 --ticket-types Adult,Child")
	codes := codePattern.FindAllString(do("--user TORC:48213 order put cart-7 play/TOR:gala/stalls=3"), -1)
	do("--user TORC:48213 order put cart-8 play/TOR:gala/stalls=2 --hold-seconds 600")
	if len(codes) != 3 {
		t.Fatalf("the order has the codes %q", codes)
	}

	do("--user TORD:gate-1 check-in play/TOR:gala " + codes[1])
	do("--user TORD:gate-1 check-in play/TOR:gala " + codes[2])
	return codes[0]
}

// TestEveryOperationHasACommand runs the examples of the commands that the command line and the shell
// share. The user log says which operation each one has done.
func TestEveryOperationHasACommand(t *testing.T) {
	t.Chdir(t.TempDir()) // an example writes a file
	outputs := map[dems.Op]string{}

	var visit func(commands []*cobra.Command)
	visit = func(commands []*cobra.Command) {
		for _, command := range commands {
			for example := range strings.Lines(command.Example) {
				output, logged := runExample(t, splitWords(example)[1:])
				for _, op := range dems.Ops() {
					if strings.Contains(logged, fmt.Sprintf(`"op":%q`, op)) {
						outputs[op] += output
					}
				}
			}
			visit(command.Commands())
		}
	}
	visit(operations(new(cli.Program)))

	// Plans come from files, so only the command line has them.
	visit([]*cobra.Command{
		{Example: "demsctl --user TORM2345 plan put TOR:studio hall.csv"},
		{Example: "demsctl --user TORM2345 plan remove TOR:main"},
	})

	for _, op := range dems.Ops() {
		output, done := outputs[op]
		switch {
		case !done:
			t.Errorf("%s has no command: add one with an example to operations in cmd/demsctl/operation.go", op)
		case output == "":
			t.Errorf("%s prints nothing: add it to writeResult in cmd/demsctl/results.go", op)
		}
	}
}

func TestEventBookingsPrintsAllPages(t *testing.T) {
	frontEnd := newFrontEnd(t)
	getenv := environment(t, frontEnd, "DEMS_USER", "TORM0001")
	const seats = dems.MaxPage + 2
	wantRun(t, getenv, "", cli.ExitDone, "event", "add", "seminar/TORM100519", "--capacity", fmt.Sprint(seats))

	api, err := client.New(client.Config{Endpoints: []string{frontEnd.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()

	event, _ := cli.ParseWholeEvent("seminar/TORM100519")
	want := fmt.Sprintf("%s, capacity %d, booked %d, available 0\n", event, seats, seats)
	for number := uint16(seats); number > 0; number-- {
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Number: number}
		if _, err := api.As(customer).BookEvent(t.Context(), customer, event); err != nil {
			t.Fatal(err)
		}
		want += customer.String() + "\n"
	}

	if got := wantRun(t, getenv, "", cli.ExitDone, "event", "bookings", event.String()); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}

	got := wantRun(t, getenv, "", cli.ExitDone, "event", "bookings", event.String(), "-o", "json")
	if strings.Count(got, "\n") != 2 || strings.Count(got, "customerID") != seats {
		t.Errorf("want %d customers in two lines of JSON, got\n%s", seats, got)
	}
}
