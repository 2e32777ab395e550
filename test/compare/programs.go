package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"dems/test/internal/launch"
)

const (
	// workingTree is the root of the repository.
	workingTree = "../.."
	// allCustomers is how many customers a city has.
	allCustomers = 10_000
)

// programs are demsd and demsctl of one version of DEMS.
type programs struct {
	settings
	stderr io.Writer
	folder string       // of demsd and demsctl
	group  *memoryGroup // in which clusters run

	// generator is the demsctl that makes loads, and streamer the one for batch streams: "" if the version has none.
	generator, streamer string
}

// treePrograms returns the programs of the working tree. It builds them in dir unless -bin has them.
func treePrograms(ctx context.Context, s settings, dir string, stderr io.Writer) (*programs, error) {
	if s.bin != "" {
		return builtPrograms(ctx, s, s.bin, stderr)
	}
	return buildPrograms(ctx, s, workingTree, filepath.Join(dir, "bin"), nil, stderr)
}

// buildPrograms builds demsd and demsctl from a source tree into a folder. environment has additional variables for go build.
func buildPrograms(
	ctx context.Context, s settings, source, folder string, environment []string, stderr io.Writer,
) (*programs, error) {
	folder, err := filepath.Abs(folder)
	if err != nil {
		return nil, err
	}

	build := exec.CommandContext(ctx, "go", "build", "-o", folder+string(filepath.Separator), "./cmd/...")
	build.Dir, build.Stderr = source, stderr
	build.Env = append(build.Environ(), environment...)
	if err := build.Run(); err != nil {
		return nil, fmt.Errorf("build DEMS: %w", err)
	}
	return builtPrograms(ctx, s, folder, stderr)
}

// builtPrograms returns the programs in a folder.
func builtPrograms(ctx context.Context, s settings, folder string, stderr io.Writer) (*programs, error) {
	folder, err := filepath.Abs(folder)
	if err != nil {
		return nil, err
	}

	for _, name := range []string{"demsd", "demsctl"} {
		if _, err := exec.LookPath(filepath.Join(folder, name)); err != nil {
			return nil, err
		}
	}

	p := &programs{settings: s, stderr: stderr, folder: folder, generator: filepath.Join(folder, "demsctl")}
	help, err := exec.CommandContext(ctx, p.generator, "bench", "--help").Output()
	if err != nil {
		return nil, fmt.Errorf("%s bench --help: %w", p.generator, err)
	}
	if strings.Contains(string(help), "--batch") {
		p.streamer = p.generator
	}
	return p, nil
}

// nodeNames returns the nodes of a development cluster.
func nodeNames(nodes int) []string {
	names := make([]string, nodes)
	for i := range names {
		names[i] = "n" + strconv.Itoa(i+1)
	}
	return names
}

// withDEMS runs a development cluster while use runs. The flags are further ones of demsd dev.
func (p *programs) withDEMS(
	ctx context.Context, dataDir string, nodes int, use func(url string) error, flags ...string,
) (err error) {
	dev := p.group.command(filepath.Join(p.folder, "demsd"), "dev", "--listen", "127.0.0.1:0",
		"--data-dir", dataDir, "--nodes", strconv.Itoa(nodes), "--log-level", "warn")
	dev.Args = append(dev.Args, flags...)
	dev.Stderr, dev.SysProcAttr = p.stderr, launch.EndedBy(syscall.SIGTERM)
	process, url, err := launch.Ready(ctx, dev)
	if err != nil {
		return err
	}

	err = use(url)
	return errors.Join(cmp.Or(ctx.Err(), err), process.Stop()) // an interrupted load reports a part as if it were all
}

// demsctl runs a command at a front end and decodes its output into answer, unless that is nil.
func (p *programs) demsctl(ctx context.Context, url string, answer any, args ...string) error {
	return p.runClient(ctx, filepath.Join(p.folder, "demsctl"), url, answer, args)
}

// runClient is demsctl with the program of any version. When ctx ends it interrupts the program, and a load then
// reports what it has done.
func (p *programs) runClient(ctx context.Context, program, url string, answer any, args []string) error {
	fmt.Fprintln(p.stderr, "demsctl", strings.Join(args, " "))

	command := exec.CommandContext(ctx, program, args...)
	command.Cancel = func() error { return command.Process.Signal(os.Interrupt) }
	command.WaitDelay = stopTimeout
	command.Args = append(command.Args, "--endpoint", url, "-o", "json")
	command.Stderr = p.stderr

	output, err := command.Output()
	if command.ProcessState != nil && command.ProcessState.Success() {
		err = nil // it may be that of ctx
	}
	if err == nil && answer != nil {
		err = json.Unmarshal(output, answer)
	}
	if err != nil {
		return fmt.Errorf("demsctl %s: %w", args[0], err)
	}
	return nil
}

// benched is what demsctl bench reports of one operation, or of all.
type benched struct {
	Operation  string  `json:"operation"`
	Operations int     `json:"operations"`
	Rate       float64 `json:"operationsPerSecond"`
	Latency    struct {
		P50  float64 `json:"p50"`
		P99  float64 `json:"p99"`
		P999 float64 `json:"p99.9"`
	} `json:"latencyMilliseconds"`

	// These are of the whole load.
	Seconds float64 `json:"seconds"`
	Sold    struct {
		Orders int `json:"orders"`
		Seats  int `json:"seats"`
	} `json:"sold"`
}

// bench has demsctl do a load; args override the settings. Where it booked, only bookings count. (A hot
// event that every customer has booked is cancelled again, which takes about half of the time.)
func (p *programs) bench(ctx context.Context, url string, args ...string) (benched, error) {
	var report struct {
		benched
		Kinds    []benched        `json:"kinds"`
		Refusals map[string]int64 `json:"refusals"`
		Failures map[string]int64 `json:"failures"`
	}
	program := p.generator
	if slices.Contains(args, "--batch") {
		program = p.streamer
	}
	if program == "" {
		return benched{}, fmt.Errorf("the version in %s has no batch streams", p.folder)
	}

	if err := p.runClient(ctx, program, url, &report, p.benchCommand(args)); err != nil {
		return benched{}, err
	}
	if len(report.Refusals)+len(report.Failures) > 0 {
		return benched{}, fmt.Errorf("demsctl bench: refusals %v, failures %v", report.Refusals, report.Failures)
	}

	result := report.benched
	for _, kind := range report.Kinds {
		if kind.Operation == "bookEvent" {
			result.Operations = kind.Operations
			result.Rate = kind.Rate
			result.Latency = kind.Latency
		}
	}
	fmt.Fprintf(p.stderr, "  %.0f/s, p50 %.1f ms, p99 %.1f ms\n", result.Rate, result.Latency.P50, result.Latency.P99)
	return result, nil
}

// benchCommand returns the arguments for demsctl bench. It adds only the settings that args doesn't override, because
// demsctl warns about a repeated flag.
func (p *programs) benchCommand(args []string) []string {
	command := []string{"bench"}
	for _, setting := range []struct{ flag, value string }{
		{"--connections", strconv.Itoa(p.connections)},
		{"--duration", p.duration.String()},
		{"--warmup", p.warmUp().String()},
	} {
		if !slices.Contains(args, setting.flag) {
			command = append(command, setting.flag, setting.value)
		}
	}
	return append(command, args...)
}

// benchSingle measures bookings that are so far apart that each finds the cluster idle.
func (p *programs) benchSingle(ctx context.Context, url string) (benched, error) {
	return p.bench(ctx, url, "--connections", "1", "--rate", "20", "--events", "10")
}

// oneStream are the flags of a load in one batch stream. There is no warm-up, whose thousands of unanswered lines
// would take measured time.
var oneStream = []string{"--batch", "--connections", "1", "--warmup", "0s"}

// benchStream measures bookings in one batch stream. All customers take part, or they would soon have
// booked every event.
func (p *programs) benchStream(ctx context.Context, url string, args ...string) (benched, error) {
	return p.bench(ctx, url, slices.Concat(oneStream, []string{"--customers", strconv.Itoa(allCustomers)}, args)...)
}
