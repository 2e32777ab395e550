//go:build linux

package harness

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/conformance"
)

// Cluster is the processes that serve one data folder, and a front end that clients reach. The
// code that starts them also ends them.
type Cluster struct {
	T       *testing.T
	DataDir string
	Nodes   []string // their names
	program string   // the demsd that they run; "": that of this source
	URL     string   // of the front end
	Client  *http.Client
}

// NewCluster describes a cluster of that many nodes and starts none.
func NewCluster(t *testing.T, dataDir string, size int) Cluster {
	c := Cluster{T: t, DataDir: dataDir, Nodes: NodeNames(size)}
	c.Client = NewSigningClient(t, c.TokenKey())
	return c
}

// NodeNames returns n1, n2 and so on.
func NodeNames(size int) []string {
	names := make([]string, size)
	for i := range names {
		names[i] = "n" + strconv.Itoa(i+1)
	}
	return names
}

// Processes returns the names of a cluster's processes: the folders that hold their pid files and
// logs.
func (c *Cluster) Processes() []string { return append(slices.Clone(c.Nodes), "fe1") }

// ShowLogs prints the end of what every process logged.
func (c *Cluster) ShowLogs() {
	for _, name := range c.Processes() {
		c.T.Logf("%s:\n%s", name, Tail(filepath.Join(c.DataDir, name, "log")))
	}
}

// NewClient returns an HTTP client with connections of its own, for many requests at once.
func NewClient(t *testing.T) *http.Client {
	transport := &http.Transport{MaxIdleConns: 100, MaxIdleConnsPerHost: 100}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// REST returns a client of the front end.
func (c *Cluster) REST() conformance.REST {
	return conformance.REST{BaseURL: c.URL, Client: c.Client}
}

// Must does an operation that has to succeed and returns its body.
func (c *Cluster) Must(as string, operation conformance.Operation) map[string]any {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), StopDeadline)
	defer cancel()
	answer, err := c.REST().Do(ctx, as, operation)
	if err != nil || answer.Status >= 300 {
		c.T.Fatalf("%v by %s: %+v, %v", operation, as, answer, err)
	}
	return answer.Body.(map[string]any)
}

// ClusterStatus is the part of GET /v1/cluster that the tests use.
type ClusterStatus struct {
	Leader string
	Term   uint64
	Level  int
	ID     string
	Nodes  []nodeStatus
}

type nodeStatus struct {
	ID          string
	Incarnation uint64
	State       string
	Suffrage    string
	Applied     uint64
	Digest      string
	Address     string
	Strikes     int
}

func (n nodeStatus) isUnfit() bool { return n.State != "healthy" || n.Suffrage != "voter" }

// Get returns the status and the body of a page of the front end.
func (c *Cluster) Get(path string) (int, []byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return roundTrip(ctx, c.Client, http.MethodGet, c.URL+path, nil, nil)
}

// roundTrip sends a request, and returns the status and the body of its answer. A body is JSON unless a header says otherwise.
func roundTrip(ctx context.Context, client *http.Client, method, url string, header http.Header, body []byte) (int, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	if len(body) > 0 {
		request.Header.Set("Content-Type", "application/json")
	}
	maps.Copy(request.Header, header)

	response, err := client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	return response.StatusCode, answer, err
}

// ClusterStatus asks the front end for the state of the nodes.
func (c *Cluster) ClusterStatus() (ClusterStatus, error) {
	var status ClusterStatus
	return status, c.Decode("/v1/cluster", &status)
}

// Decode decodes a JSON page of the front end.
func (c *Cluster) Decode(path string, into any) error {
	code, body, err := c.Get(path)
	if err == nil && code != http.StatusOK {
		err = fmt.Errorf("status %d: %s", code, body)
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}

// waitStatus waits until the front end reports a status that meets a condition, and returns it.
func (c *Cluster) waitStatus(within time.Duration, what string, isMet func(ClusterStatus) bool) (status ClusterStatus) {
	c.T.Helper()
	Eventually(c.T, within, what, func() (err error) {
		if status, err = c.ClusterStatus(); err == nil && !isMet(status) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
	return status
}

// WaitEqual waits until every node is a healthy voter, and all have the same applied index and the
// same digest.
func (c *Cluster) WaitEqual(within time.Duration) ClusterStatus {
	c.T.Helper()
	return c.waitStatus(within, "all nodes healthy and equal", func(status ClusterStatus) bool {
		differs := func(n nodeStatus) bool {
			return n.isUnfit() || n.Applied != status.Nodes[0].Applied || n.Digest != status.Nodes[0].Digest
		}
		isComplete := len(status.Nodes) == len(c.Nodes) && slices.Contains(c.Nodes, status.Leader)
		return isComplete && !slices.ContainsFunc(status.Nodes, differs)
	})
}

// Leader returns the name of the leading node.
func (c *Cluster) Leader() string {
	c.T.Helper()
	return c.WaitEqual(20 * time.Second).Leader
}

// Follower returns the name of a node that does not lead.
func (c *Cluster) Follower() string {
	c.T.Helper()
	leader := c.Leader()
	return c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)]
}

// PID returns the process ID of a child, 0 if it is not running. A pid file may outlive its
// process, and another program may have the number by now, so PID also checks the program and its
// arguments.
func (c *Cluster) PID(name string) int {
	data, err := os.ReadFile(filepath.Join(c.DataDir, name, "pid"))
	if err != nil {
		return 0
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil || !c.owns(pid) {
		return 0
	}
	return pid
}

// owns reports whether a process is a running child of this cluster.
func (c *Cluster) owns(pid int) bool {
	folder := filepath.Join("/proc", strconv.Itoa(pid))
	program, err := os.Readlink(filepath.Join(folder, "exe"))
	if err != nil || program != cmp.Or(c.program, Demsd()) {
		return false
	}
	arguments, err := os.ReadFile(filepath.Join(folder, "cmdline"))
	return err == nil && strings.Contains(string(arguments), c.DataDir)
}

// Running returns the IDs of all processes of this cluster, from the process table and not from the
// pid files.
func (c *Cluster) Running() []int {
	entries, err := os.ReadDir("/proc")
	MustSucceed(c.T, err)
	var pids []int
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil && c.owns(pid) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// Signal sends a signal to a child, which has to be running, and returns its process ID.
func (c *Cluster) Signal(name string, signal syscall.Signal) int {
	c.T.Helper()
	var pid int
	Eventually(c.T, 10*time.Second, name+" runs", func() error {
		if pid = c.PID(name); pid == 0 {
			return errors.New("no such process")
		}
		return nil
	})
	if err := syscall.Kill(pid, signal); err != nil {
		c.T.Fatalf("signal %v to %s: %v", signal, name, err)
	}
	return pid
}

// WaitRestarted waits until a child runs as another process than before.
func (c *Cluster) WaitRestarted(name string, before int, within time.Duration) {
	c.T.Helper()
	Eventually(c.T, within, name+" restarted", func() error {
		if pid := c.PID(name); pid == 0 || pid == before {
			return fmt.Errorf("process %d", pid)
		}
		return nil
	})
}

// ExpectNothingRuns waits until no process of the cluster is left.
func (c *Cluster) ExpectNothingRuns() {
	c.T.Helper()
	Eventually(c.T, 10*time.Second, "no process left", func() error {
		if left := c.Running(); len(left) > 0 {
			return fmt.Errorf("processes %v", left)
		}
		return nil
	})
}

// Tail returns the last lines of a file.
func Tail(name string) string {
	const lines = 60
	data, err := os.ReadFile(name)
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimRight(string(data), "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// WaitHealthy waits until every node is healthy. It does not compare the applied indexes, which
// differ under load.
func (c *Cluster) WaitHealthy(within time.Duration) {
	c.T.Helper()
	c.waitStatus(within, "all nodes healthy", func(status ClusterStatus) bool {
		healthy := slices.DeleteFunc(slices.Clone(status.Nodes), nodeStatus.isUnfit)
		return len(healthy) == len(c.Nodes) && status.Leader != ""
	})
}

// WaitForLog waits until a server has logged a text.
func (c *Cluster) WaitForLog(name, text string) {
	c.T.Helper()
	Eventually(c.T, ReadyDeadline, name+" logs "+text, func() error {
		if c.Logged([]string{name}, text) == 0 {
			return errors.New(Tail(filepath.Join(c.DataDir, name, "log")))
		}
		return nil
	})
}

// DecodeAs decodes a JSON page that a user asks for.
func (c *Cluster) DecodeAs(user, path string, into any) {
	c.T.Helper()
	MustSucceed(c.T, json.NewDecoder(bytes.NewReader(c.getAs(user, path))).Decode(into))
}

func (c *Cluster) getAs(user, path string) []byte {
	c.T.Helper()
	_, body, err := roundTrip(c.T.Context(), c.Client, http.MethodGet, c.URL+path, http.Header{"Dems-User": {user}}, nil)
	MustSucceed(c.T, err)
	return body
}

// Logged counts the lines with a text in the logs of some nodes.
func (c *Cluster) Logged(nodes []string, text string) int {
	c.T.Helper()
	count := 0
	for _, name := range nodes {
		data, err := os.ReadFile(fmt.Sprintf("%s/%s/log", c.DataDir, name))
		if err != nil {
			c.T.Error(err)
		}
		count += strings.Count(string(data), text)
	}
	return count
}
