package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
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
	folder string // of demsd and demsctl
}

// treePrograms returns the programs of the working tree. It builds them in dir unless -bin has them.
func treePrograms(ctx context.Context, s settings, dir string, stderr io.Writer) (*programs, error) {
	if s.bin != "" {
		return builtPrograms(s, s.bin, stderr)
	}
	return buildPrograms(ctx, s, workingTree, filepath.Join(dir, "bin"), stderr)
}

// buildPrograms builds demsd and demsctl from a source tree into a folder.
func buildPrograms(ctx context.Context, s settings, source, folder string, stderr io.Writer) (*programs, error) {
	folder, err := filepath.Abs(folder)
	if err != nil {
		return nil, err
	}

	build := exec.CommandContext(ctx, "go", "build", "-o", folder+string(filepath.Separator), "./cmd/...")
	build.Dir, build.Stderr = source, stderr
	if err := build.Run(); err != nil {
		return nil, fmt.Errorf("build DEMS: %w", err)
	}
	return builtPrograms(s, folder, stderr)
}

// builtPrograms returns the programs in a folder.
func builtPrograms(s settings, folder string, stderr io.Writer) (*programs, error) {
	folder, err := filepath.Abs(folder)
	if err != nil {
		return nil, err
	}

	for _, name := range []string{"demsd", "demsctl"} {
		if _, err := exec.LookPath(filepath.Join(folder, name)); err != nil {
			return nil, err
		}
	}
	return &programs{settings: s, stderr: stderr, folder: folder}, nil
}

// nodeNames returns the nodes of a development cluster.
func nodeNames(nodes int) []string {
	names := make([]string, nodes)
	for i := range names {
		names[i] = "n" + strconv.Itoa(i+1)
	}
	return names
}

// withDEMS runs a development cluster while use runs.
func (p *programs) withDEMS(ctx context.Context, dataDir string, nodes int, use func(url string) error) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	dev := exec.CommandContext(ctx, filepath.Join(p.folder, "demsd"), "dev", "--listen", "127.0.0.1:0",
		"--data-dir", dataDir, "--nodes", strconv.Itoa(nodes), "--log-level", "warn")
	dev.Stderr = p.stderr
	dev.Cancel = func() error { return dev.Process.Signal(syscall.SIGTERM) }
	dev.WaitDelay = 30 * time.Second
	output, err := dev.StdoutPipe()
	if err != nil {
		return err
	}
	if err := dev.Start(); err != nil {
		return err
	}

	line, err := bufio.NewReader(output).ReadString('\n')
	if err == nil {
		err = use(strings.TrimSpace(strings.TrimPrefix(line, "ready: ")))
	}

	cancel()
	if waited := dev.Wait(); waited != nil && !errors.Is(waited, context.Canceled) {
		err = errors.Join(err, fmt.Errorf("demsd dev: %w", waited))
	}
	return err
}

// demsctl runs a command at a front end and decodes its output into answer, unless that is nil.
func (p *programs) demsctl(ctx context.Context, url string, answer any, args ...string) error {
	fmt.Fprintln(p.stderr, "demsctl", strings.Join(args, " "))

	command := exec.CommandContext(ctx, filepath.Join(p.folder, "demsctl"), args...)
	command.Args = append(command.Args, "--endpoint", url, "-o", "json")
	command.Stderr = p.stderr

	output, err := command.Output()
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
		P50 float64 `json:"p50"`
		P99 float64 `json:"p99"`
	} `json:"latencyMilliseconds"`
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
	defaults := []string{
		"bench", "--connections", strconv.Itoa(p.connections), "--duration", p.duration.String(),
		"--warmup", p.warmUp().String(),
	}
	if err := p.demsctl(ctx, url, &report, append(defaults, args...)...); err != nil {
		return benched{}, err
	}
	if len(report.Refusals)+len(report.Failures) > 0 {
		return benched{}, fmt.Errorf("demsctl bench: refusals %v, failures %v", report.Refusals, report.Failures)
	}

	result := report.benched
	for _, kind := range report.Kinds {
		if kind.Operation == "bookEvent" {
			result = kind
		}
	}
	fmt.Fprintf(p.stderr, "  %.0f/s, p50 %.1f ms, p99 %.1f ms\n", result.Rate, result.Latency.P50, result.Latency.P99)
	return result, nil
}

// benchSingle measures bookings that are so far apart that each finds the cluster idle.
func (p *programs) benchSingle(ctx context.Context, url string) (benched, error) {
	return p.bench(ctx, url, "--connections", "1", "--rate", "20", "--events", "10")
}

// benchStream measures bookings in one batch stream. All customers take part, or they would soon have
// booked every event. There is no warm-up, whose thousands of unanswered lines would take measured time.
func (p *programs) benchStream(ctx context.Context, url string, args ...string) (benched, error) {
	stream := []string{"--batch", "--connections", "1", "--warmup", "0s", "--customers", strconv.Itoa(allCustomers)}
	return p.bench(ctx, url, append(stream, args...)...)
}
