package target

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"dems/cluster"
	"dems/internal/program/safetext"
	"dems/internal/wait"
)

// checkInterval is how often await checks whether a node's process has exited or started.
const checkInterval = 10 * time.Millisecond

// signals maps each action to the signal for the node's process.
var signals = map[Action]syscall.Signal{
	Kill: syscall.SIGKILL, Restart: syscall.SIGTERM, Pause: syscall.SIGSTOP, Resume: syscall.SIGCONT,
}

// Dev is a cluster of `demsd dev` on this machine, which restarts processes that end.
type Dev struct {
	folder string // absolute
	nodes  []cluster.NodeID
	system string // as runtime.GOOS
}

// OpenDev returns the cluster that keeps its data in a directory. It need not run.
func OpenDev(dataDir string) (*Dev, error) {
	folder, err := filepath.Abs(dataDir)
	if err != nil {
		return nil, err
	}
	d := &Dev{folder: folder, system: runtime.GOOS}

	// demsd dev lists the nodes that it restarts.
	listed, _ := os.ReadFile(filepath.Join(folder, "dev.nodes"))
	for _, name := range strings.Fields(string(listed)) {
		d.nodes = append(d.nodes, cluster.NodeID(name))
	}
	if len(d.nodes) == 0 {
		return nil, fmt.Errorf("%s is not the data directory of a demsd dev cluster; pass the right one with "+
			"--data-dir, or a Compose project with --compose", dataDir)
	}
	return d, nil
}

func (d *Dev) Description() string {
	return fmt.Sprintf("%d nodes of demsd dev, data directory %s", len(d.nodes), d.folder)
}

func (d *Dev) Nodes() []cluster.NodeID { return slices.Clone(d.nodes) }

// Serves implements Cluster. Every endpoint has to be where a front end of the directory listens.
func (d *Dev) Serves(endpoints []string) error {
	var ports []string
	for number := 1; ; number++ {
		name := "fe" + strconv.Itoa(number)
		_, line, err := d.find(name)
		if err != nil && number > 1 {
			break
		}
		if err != nil {
			return err
		}
		_, port, _ := net.SplitHostPort(line.word("--listen")) // demsd dev has written it
		ports = append(ports, port)
	}
	for _, endpoint := range endpoints {
		if at, local := localPort(endpoint); !local || !slices.Contains(ports, at) {
			return fmt.Errorf("%s is not a front end of %s, which listens on http://127.0.0.1:%s: pass that as "+
				"--endpoint, or use another --data-dir", endpoint, d.folder, strings.Join(ports, " and "))
		}
	}
	return nil
}

// localPort returns the port of a URL, and whether it is one of this machine.
func localPort(endpoint string) (port string, local bool) {
	parsed, err := url.Parse(endpoint)
	if err != nil {
		return "", false
	}
	address, _ := netip.ParseAddr(parsed.Hostname())
	return parsed.Port(), parsed.Hostname() == "localhost" || address.IsLoopback()
}

// Do implements Cluster. It waits for demsd dev, which restarts every process that exits.
func (d *Dev) Do(ctx context.Context, action Action, id cluster.NodeID) error {
	if !slices.Contains(d.nodes, id) {
		return unknownNode(id, d.nodes)
	}
	if action == Start {
		return d.await(ctx, id, func(pid int) bool { return pid != 0 })
	}
	process, _, err := d.find(string(id))
	if err != nil {
		return err
	}
	if err := process.Signal(signals[action]); err != nil {
		return fmt.Errorf("%s %s, process %d: %w; run the drill as the user who runs demsd dev", action, id,
			process.Pid, err)
	}
	switch action {
	case Kill:
		return d.await(ctx, id, func(pid int) bool { return pid != process.Pid })
	case Restart:
		return d.await(ctx, id, func(pid int) bool { return pid != 0 && pid != process.Pid })
	}
	return nil
}

// Heal implements Cluster.
func (d *Dev) Heal(ctx context.Context) error { return heal(ctx, d) }

// await waits until wanted accepts the process ID of the node id. That is 0 while the node is not running.
func (d *Dev) await(ctx context.Context, id cluster.NodeID, wanted func(pid int) bool) error {
	for {
		pid := 0
		process, _, err := d.find(string(id))
		if err == nil {
			pid = process.Pid
		}
		if wanted(pid) {
			return nil
		}
		if !wait.For(ctx, checkInterval) {
			return fmt.Errorf("demsd dev did not stop or start %s in time, process %d (%v); see its log, and %s", id,
				pid, err, filepath.Join(d.folder, string(id), "log"))
		}
	}
}

// find returns the process that a pid file names, with its command line. A pid file may outlive its process, and
// another process may have got the number. So find checks that the command line names the directory of the pid file.
func (d *Dev) find(name string) (*os.Process, commandLine, error) {
	start := "start demsd dev --data-dir " + safetext.ShellWord(d.folder)
	folder := filepath.Join(d.folder, name)
	data, err := os.ReadFile(filepath.Join(folder, "pid"))
	if err != nil {
		return nil, "", fmt.Errorf("%s is not running (%w); %s", name, err, start)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil || pid <= 1 {
		return nil, "", fmt.Errorf("%s/pid contains no process ID; %s again", folder, start)
	}
	// Get the process before checking its command line. On systems with process handles, a signal then reaches the
	// checked process even if its ID is reused later.
	process, err := os.FindProcess(pid)
	if err != nil {
		return nil, "", err
	}
	line := commandOf(d.system, pid)
	if !line.namesFolder("--data-dir", folder) && !line.namesFolder("--pid-dir", folder) {
		return nil, "", fmt.Errorf("%s is not running: process %d, from its pid file, is a different program; %s",
			name, pid, start)
	}
	return process, line, nil
}
