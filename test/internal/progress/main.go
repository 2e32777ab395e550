// Command progress runs go test for make test. It prints a line for each package as soon as that has finished, says what
// is still running when nothing has finished for a while, and ends with a summary.
//
// Usage:
//
//	progress GROUP [then GROUP]...
//
// Each GROUP is one run of go test: environment variables as NAME=VALUE, then its flags and packages. The output of a test
// is shown if it fails. With -v, all output is shown, in the format that test/tally reads.
package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"
)

// quietTime is the longest time without a line of output.
const quietTime = 10 * time.Second

var assignment = regexp.MustCompile(`^[A-Z_]+=`)

func main() { os.Exit(run(os.Args[1:], os.Stdout)) }

// run returns the exit status.
func run(arguments []string, out io.Writer) int {
	groups := splitAt(arguments, "then")
	r := newReport(out, slices.ContainsFunc(arguments, isVerboseFlag))

	var err error
	for i, group := range groups {
		fmt.Fprintf(out, "Step %d of %d: compiling and testing\n", i+1, len(groups))
		if err = goTest(group, r); err != nil {
			break
		}
	}

	r.printSummary(err)
	if err != nil {
		return 1
	}
	return 0
}

func isVerboseFlag(argument string) bool {
	return argument == "-v" || strings.HasPrefix(argument, "-bench")
}

func splitAt(arguments []string, separator string) (groups [][]string) {
	for {
		at := slices.Index(arguments, separator)
		if at < 0 {
			return append(groups, arguments)
		}
		groups = append(groups, arguments[:at])
		arguments = arguments[at+1:]
	}
}

// goTest runs go test, and passes its output to r.
func goTest(arguments []string, r *report) error {
	environment := os.Environ()
	for len(arguments) > 0 && assignment.MatchString(arguments[0]) {
		environment = append(environment, arguments[0])
		arguments = arguments[1:]
	}

	command := exec.Command("go", append([]string{"test", "-json"}, arguments...)...)
	command.Env = environment
	output, err := command.StdoutPipe()
	if err != nil {
		return err
	}
	command.Stderr = command.Stdout
	if err := command.Start(); err != nil {
		return err
	}

	lines := make(chan []byte)
	go func() {
		defer close(lines)
		reader := bufio.NewReader(output)
		for {
			line, err := reader.ReadBytes('\n')
			lines <- line
			if err != nil {
				return
			}
		}
	}()

	ticks := time.NewTicker(time.Second)
	defer ticks.Stop()
	for {
		select {
		case <-ticks.C:
			r.printIfQuiet()
		case line, isOpen := <-lines:
			if !isOpen {
				return command.Wait()
			}
			r.add(line)
		}
	}
}
