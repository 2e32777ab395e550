//go:build linux

package machine

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/cluster"
	"dems/drill/target"
	"dems/test/conformance"
	"dems/test/internal/harness"
	"dems/test/testport"
	"dems/test/testscale"
)

const (
	// composeDeadline bounds one command of the container engine. Compiling for the image takes
	// longest.
	composeDeadline = 5 * time.Minute
	// maxImageBytes bounds the size of the image: 58 MiB for demsd and demsctl, each with the library for xlsx files,
	// 5 MiB for contacts, email and languages, 21 MiB for demsmirror with its two drivers, and 1 MiB for the time zones.
	maxImageBytes = (58 + 5 + 21 + 1) << 20
)

// composeCluster is the cluster of docker-compose.yml under its own project name and image, so that
// the test does not touch a cluster that runs on this machine.
type composeCluster struct {
	harness.Cluster
	dir          string   // where commands run; "" for the root of the source tree
	plainCommand []string // docker compose, or docker-compose
	command      []string // plainCommand with the test's flags
	files        []string // the Compose files
	project      string
	image        string
	environment  []string
}

// newComposeCluster skips the test where no container engine answers. .ci/run checks for one first
// and reports it.
func newComposeCluster(t *testing.T) *composeCluster {
	t.Helper()
	c := &composeCluster{Cluster: harness.NewCluster(t, t.TempDir(), 3), project: fmt.Sprint("dems-", strings.ToLower(t.Name()), "-", os.Getpid())}
	c.image = c.project
	c.files = []string{"docker-compose.yml"}
	c.environment = append(os.Environ(), "COMPOSE_PROJECT_NAME="+c.project, "DEMS_IMAGE="+c.image, "DEMS_PORT=0", "DEMS_PORT_2=0",
		"DEMSD_ENABLE_FAULTS=false", harness.DefaultElectionTimeout)
	if got, err := c.try("docker", "info"); err != nil || got.Status != 0 {
		t.Skipf("no container engine answers `docker info`: %v %v", err, got)
	}
	for _, command := range [][]string{{"docker", "compose"}, {"docker-compose"}} {
		if got, err := c.try(append(command, "version")...); err == nil && got.Status == 0 {
			c.plainCommand = command
			c.command = slices.Clone(command)
			return c
		}
	}
	t.Skip("there is a container engine, but neither docker compose nor docker-compose")
	return nil
}

// skipSyncs makes the nodes independent of the disk's speed, except at full scale, which measures the defaults. On a
// shared disk, a sync can take longer than an election. Other tests keep their data in memory, but a Docker volume in
// memory is emptied when its container stops. Only a power loss would reveal the missing syncs.
func (c *composeCluster) skipSyncs() {
	if testscale.Full {
		return
	}
	c.files = append(c.files, "test/machine/testdata/compose.nosync.yml")
	for _, file := range c.files {
		c.command = append(c.command, "--file", file)
	}
	c.environment = append(c.environment, "MAKEFLAGS=COMPOSE="+strings.Join(c.command, `\ `)) // for make up and make drill
}

// try runs a command in c.dir. An error means that the command could not run.
func (c *composeCluster) try(command ...string) (harness.Outcome, error) {
	ctx, cancel := context.WithTimeout(context.Background(), composeDeadline) // cleaning up outlives the test's context
	defer cancel()
	var stdout, stderr strings.Builder
	run := exec.CommandContext(ctx, command[0], command[1:]...)
	run.Dir = cmp.Or(c.dir, "../..")
	run.Env = c.environment
	run.Stdout, run.Stderr = &stdout, &stderr
	run.WaitDelay = harness.OutputDeadline
	err := run.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		return harness.Outcome{}, err
	}
	return harness.Outcome{Status: run.ProcessState.ExitCode(), Stdout: stdout.String(), Stderr: stderr.String()}, nil
}

// run runs a command that has to succeed and returns what it wrote to standard output.
func (c *composeCluster) run(command ...string) string {
	c.T.Helper()
	got, err := c.try(command...)
	if err != nil || got.Status != 0 {
		c.T.Fatalf("%s: %v %v", strings.Join(command, " "), err, got)
	}
	return strings.TrimSpace(got.Stdout)
}

func (c *composeCluster) compose(args ...string) string {
	c.T.Helper()
	return c.run(slices.Concat(c.command, args)...)
}

// imageMutex serializes the making of images, which use one folder.
var imageMutex sync.Mutex

func (c *composeCluster) makeImage() {
	c.T.Helper()
	imageMutex.Lock()
	defer imageMutex.Unlock()
	c.run("make", "image")
}

// createEmptyImage creates c.image without any files, for containers that mount all they need. It is removed with the test.
func (c *composeCluster) createEmptyImage() {
	c.T.Helper()
	c.run("sh", "-c", `tar -c -T /dev/null | docker import - "$0"`, c.image)
	c.T.Cleanup(func() { c.run("docker", "rmi", "--force", c.image) })
}

// up starts the containers, or resets them to docker-compose.yml, and waits until the cluster is
// ready.
func (c *composeCluster) up() {
	c.T.Helper()
	c.compose("up", "-d")
	c.awaitReady()
}

func (c *composeCluster) awaitReady() {
	c.T.Helper()
	c.compose("exec", "-T", "fe1", "demsd", "health", "frontend", "--wait", "1m")
	c.connect()
}

// connect learns the address of the running cluster, and fetches its token-signing key.
func (c *composeCluster) connect() {
	c.T.Helper()
	c.URL = "http://" + c.compose("port", "fe1", "8080")
	if _, err := os.Stat(c.TokenKey()); err != nil {
		if err := os.MkdirAll(filepath.Dir(c.TokenKey()), 0o700); err != nil {
			c.T.Fatal(err)
		}
		c.run("docker", "cp", c.container("pki")+":/authority/tokens.key", c.TokenKey())
		c.environment = append(c.environment, "DEMS_KEY="+c.TokenKey())
	}
}

// remove removes everything that belongs to the cluster.
func (c *composeCluster) remove() {
	if c.T.Failed() {
		got, err := c.try(slices.Concat(c.command, []string{"logs", "--no-color", "--tail", "60"})...)
		c.T.Logf("%v %v", err, got)
	}
	for _, command := range [][]string{
		slices.Concat(c.command, []string{"--profile", "second", "--profile", "n4", "down", "--volumes"}),
		{"docker", "image", "rm", c.image},
	} {
		if got, err := c.try(command...); err != nil || got.Status != 0 {
			c.T.Errorf("%v: %v %v", command, err, got)
		}
	}
}

// container returns the ID of a service's container. Every version of compose sets the same labels.
func (c *composeCluster) container(service string) string {
	c.T.Helper()
	id := c.run("docker", "ps", "--quiet", "--no-trunc", "--all",
		"--filter", "label=com.docker.compose.project="+c.project, "--filter", "label=com.docker.compose.service="+service)
	if id == "" || strings.ContainsAny(id, " \n") {
		c.T.Fatalf("containers of %s: %q", service, id)
	}
	return id
}

// inspect returns a property of a service's container.
func (c *composeCluster) inspect(service, format string) string {
	c.T.Helper()
	return c.run("docker", "inspect", "--format", format, c.container(service))
}

// demsctl runs demsctl outside the containers. It has to succeed.
func (c *composeCluster) demsctl(args ...string) string {
	c.T.Helper()
	return c.run(append([]string{harness.Demsctl(), "--endpoint", c.URL, "--log-dir", filepath.Join(c.DataDir, "log")}, args...)...)
}

// setCapacity changes the capacity of the event, to show that the cluster accepts writes. Each check uses a new value.
func (c *composeCluster) setCapacity(capacity int) {
	c.T.Helper()
	c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM100519", "eventType": "seminar", "capacity": capacity})
}

// followMakeUp runs make up, and then the commands that it prints, unchanged and in one shell.
func (c *composeCluster) followMakeUp() {
	imageMutex.Lock()
	defer imageMutex.Unlock()
	defer c.try("docker", "rmi", c.image+"-drill") // one of the printed commands builds this image

	_, advice, _ := strings.Cut(c.run("make", "up"), "\nready: http://")
	var script strings.Builder
	for line := range strings.Lines(advice) {
		if command, isIndented := strings.CutPrefix(line, "  "); isIndented {
			script.WriteString(command)
		}
	}

	// The variables keep the user logs and the drill's report out of the home directory and the checkout.
	output := c.run("env", "DEMS_LOG_DIR=none", "DEMSCTL_KEEP="+c.T.TempDir(), "sh", "-e", "-c", script.String())
	for _, want := range []string{`(?m)^Booked: .* for MTLC0001$`, `"outcome":"booked"`, `(?m)^n3 .* healthy `, `(?m)^Passed$`} {
		if !regexp.MustCompile(want).MatchString(output) {
			c.T.Fatalf("no %s in the output of\n%s\n%s", want, &script, output)
		}
	}
}

// TestCompose starts the cluster as the README describes, follows the printed steps, and makes a node
// unavailable in each way that the engine offers.
func TestCompose(t *testing.T) {
	t.Parallel()
	c := newComposeCluster(t)
	c.skipSyncs()
	t.Cleanup(c.remove)
	c.followMakeUp()
	c.connect()
	c.WaitEqual(harness.ReadyDeadline)

	// The parts share the cluster, and depend on their order. The printed steps have booked TORM100519 for MTLC0001.
	for _, part := range []struct {
		name string
		run  func(t *testing.T, c *composeCluster)
	}{
		{"image and containers are locked down", checkLockedDown}, {"a second up changes nothing", checkSecondUp},
		{"health checks pass", checkHealth}, {"second front end", checkSecondFrontEnd},
		{"leader killed", checkKilled}, {"leader paused", checkPaused}, {"leader disconnected", checkDisconnected},
		{"a lost CA is reported and replaced", checkLostAuthority}, {"backups are taken and restored", checkBackups},
		{"backups are kept in a directory", checkBackupsInDirectory},
		{"down and up", checkDownAndUp}, {"the image has CA roots", checkRoots},
		{"a node is added and another removed", checkAddAndRemove}, {"the image has current time zones", checkZones},
	} {
		t.Run(part.name, func(t *testing.T) {
			forSubtest := *c
			forSubtest.T = t
			part.run(t, &forSubtest)
			c.URL = forSubtest.URL
		})
	}
}

// checkLockedDown checks the privileges of the servers and the ports that are reachable.
func checkLockedDown(t *testing.T, c *composeCluster) {
	if size, err := strconv.Atoi(c.run("docker", "image", "inspect", "--format", "{{.Size}}", c.image)); err != nil || size > maxImageBytes {
		t.Errorf("the image has %d bytes, %v; at most %d", size, err, maxImageBytes)
	}
	for _, service := range []string{"n1", "n2", "n3", "fe1"} {
		// The Dockerfile's unprivileged user, a read-only root, no capabilities, the restart policy, and the limits of
		// docker-compose.yml: 1 GiB, one processor and 256 processes.
		const want = "65532:65532 true [ALL] unless-stopped 1073741824 1000000000 256"
		got := c.inspect(service, "{{.Config.User}} {{.HostConfig.ReadonlyRootfs}} {{.HostConfig.CapDrop}} {{.HostConfig.RestartPolicy.Name}} "+
			"{{.HostConfig.Memory}} {{.HostConfig.NanoCpus}} {{.HostConfig.PidsLimit}}")
		if got != want {
			t.Errorf("%s is %s, want %s", service, got, want)
		}
		// No server may have the CA's volume, and its own certificates are read-only.
		if volumes := c.inspect(service, "{{range .Mounts}}{{.Name}} {{.Destination}} {{.RW}};{{end}}"); strings.Contains(volumes, "authority") ||
			!strings.Contains(volumes, "/pki false;") {
			t.Errorf("%s has the volumes %s", service, volumes)
		}
		// Only the front end publishes a port, and only on loopback.
		if ports := c.inspect(service, "{{range .NetworkSettings.Ports}}{{range .}}{{.HostIp}} {{end}}{{end}}"); ports != "" && (ports != "127.0.0.1" || service != "fe1") {
			t.Errorf("%s is reached at %s", service, ports)
		}
	}
	_, port, err := net.SplitHostPort(strings.TrimPrefix(c.URL, "http://"))
	if err != nil || !strings.HasPrefix(c.URL, "http://127.0.0.1:") || port == "0" {
		t.Errorf("the front end is at %s", c.URL)
	}
}

func checkRoots(t *testing.T, c *composeCluster) {
	copied := filepath.Join(t.TempDir(), "roots.crt")
	c.run("docker", "cp", c.container("fe1")+":/etc/ssl/certs/ca-certificates.crt", copied)

	roots, err := os.ReadFile(copied)
	if err != nil || !x509.NewCertPool().AppendCertsFromPEM(roots) {
		t.Errorf("no certificate in %d bytes: %v", len(roots), err)
	}
}

func checkSecondUp(t *testing.T, c *composeCluster) {
	services := []string{"n1", "n2", "n3", "fe1"}
	var before []string
	for _, service := range services {
		before = append(before, c.inspect(service, "{{.Id}} {{.State.StartedAt}}"))
	}
	c.up()
	for i, service := range services {
		if after := c.inspect(service, "{{.Id}} {{.State.StartedAt}}"); after != before[i] {
			t.Errorf("%s was %s and is %s", service, before[i], after)
		}
	}
	const serversWithCertificates = 7 // n1 to n5, fe1 and fe2
	if said := c.compose("logs", "pki"); strings.Count(said, "every certificate is there in /servers/") != serversWithCertificates {
		t.Errorf("the second time, the certificates' service said:\n%s", said)
	}
}

func checkHealth(t *testing.T, c *composeCluster) {
	for _, service := range []string{"n1", "n2", "n3", "fe1"} {
		harness.Eventually(t, harness.ReadyDeadline, service+" healthy", func() error {
			if health := c.inspect(service, "{{.State.Health.Status}}"); health != "healthy" {
				return errors.New(health)
			}
			return nil
		})
	}
}

func checkSecondFrontEnd(t *testing.T, c *composeCluster) {
	c.compose("--profile", "second", "up", "-d")
	c.compose("--profile", "second", "exec", "-T", "fe2", "demsd", "health", "frontend", "--wait", "1m")
	c.URL = "http://" + c.compose("--profile", "second", "port", "fe2", "8080")
	if schedule := c.demsctl("--user", "MTLC0001", "schedule"); !strings.Contains(schedule, "TORM100519") {
		t.Errorf("the second front end says\n%s", schedule)
	}
	c.URL = "http://" + c.compose("port", "fe1", "8080")
}

func checkKilled(t *testing.T, c *composeCluster) {
	leader, before := c.Leader(), time.Now()
	c.compose("kill", leader)

	// A drill measures the election from this time.
	engine, err := target.OpenCompose(t.Context(), c.project)
	harness.MustSucceed(t, err)
	if killed, err := engine.ActedAt(t.Context(), cluster.NodeID(leader), before); err != nil || !killed.After(before) {
		t.Errorf("the leader was killed at %v, want a time after %v: %v", killed, before, err)
	}

	c.setCapacity(4)
	c.up()
	c.WaitEqual(harness.ReadyDeadline)
}

func checkPaused(_ *testing.T, c *composeCluster) {
	leader := c.Leader()
	c.compose("pause", leader)
	c.setCapacity(5)
	c.compose("unpause", leader)
	c.WaitEqual(harness.ReadyDeadline)
}

func checkDisconnected(t *testing.T, c *composeCluster) {
	leader := c.Leader()
	network, container := c.project+"_cluster", c.container(leader)
	c.run("docker", "network", "disconnect", network, container)
	c.setCapacity(6)
	harness.Eventually(t, harness.ReadyDeadline, leader+" seen as down", func() error {
		status, err := c.ClusterStatus()
		for _, node := range status.Nodes {
			if node.ID == leader && node.State != "down" {
				err = fmt.Errorf("%+v", node)
			}
		}
		return err
	})
	c.run("docker", "network", "connect", "--alias", leader, network, container)
	c.WaitEqual(harness.ReadyDeadline)
}

// checkDownAndUp shows that the data outlives the containers.
func checkDownAndUp(t *testing.T, c *composeCluster) {
	c.compose("--profile", "second", "down")
	c.up()
	if schedule := c.demsctl("--user", "MTLC0001", "schedule"); !strings.Contains(schedule, "TORM100519") {
		t.Errorf("the seat is gone:\n%s", schedule)
	}
	// checkDisconnected was the last to set the capacity.
	if seats := c.demsctl("--user", "TORM0001", "event", "list", "seminar", "-o", "json"); !strings.Contains(strings.ReplaceAll(seats, " ", ""), `"capacity":6`) {
		t.Errorf("the last change is gone:\n%s", seats)
	}
	c.WaitEqual(harness.ReadyDeadline)
}

// checkAddAndRemove follows the manual's recipe.
func checkAddAndRemove(t *testing.T, c *composeCluster) {
	c.environment = append(c.environment, "COMPOSE_PROFILES=n4")
	c.compose("up", "-d", "n4")
	c.demsctl("cluster", "add", "n4", "n4:7000")
	c.demsctl("cluster", "remove", "n1", "--yes")
	c.Nodes = []string{"n2", "n3", "n4"}
	c.setCapacity(7)

	// A removed node stays up without doing anything, because Docker would restart it if it exited.
	expectIdle := func() {
		harness.Eventually(t, harness.ReadyDeadline, "n1 idles", func() error {
			got, err := c.try("docker", "logs", c.container("n1"))
			if !strings.Contains(got.Stderr, "until you stop it") {
				return errors.Join(err, errors.New(got.Stderr))
			}
			return nil
		})
		got, err := c.try("docker", "exec", c.container("n1"), "demsd", "health", "node")
		harness.MustSucceed(t, err)
		harness.ExpectRefusal(t, got, exitFailed, "n1 was removed")

		if restarts := c.inspect("n1", "{{.RestartCount}}"); restarts != "0" {
			t.Errorf("n1 was restarted %s times", restarts)
		}
	}
	expectIdle()
	c.compose("stop", "n1")
	if status := c.inspect("n1", "{{.State.ExitCode}}"); status != "0" {
		t.Errorf("n1 ended with status %s", status)
	}

	c.environment = append(c.environment, "DEMS_NODES=n2:7000,n3:7000,n4:7000")
	c.run("make", "down")
	c.up()
	expectIdle()
	c.setCapacity(8)
	c.drill("node-kill", 1) // it has to leave n1 alone
	c.WaitEqual(harness.ReadyDeadline)
}

// TestComposeBuildsOnce starts the cluster while its image is missing. A small Dockerfile stands in
// for the real one, which needs a registry.
func TestComposeBuildsOnce(t *testing.T) {
	t.Parallel()
	c := newComposeCluster(t)

	// Compose 2 pulls, and then builds all services at once, unless the file says otherwise.
	config := c.compose("config")
	if strings.Count(config, " build:") != 1 || strings.Count(config, " pull_policy: never") != strings.Count(config, " image:") {
		t.Fatalf("one service has to build, and none may pull:\n%s", config)
	}

	c.makeImage()
	base := c.image
	t.Cleanup(func() { c.run("docker", "image", "rm", base) })

	folder := t.TempDir()
	dockerfile := "FROM " + base + "\n"
	if err := os.WriteFile(filepath.Join(folder, "Dockerfile"), []byte(dockerfile), 0o644); err != nil {
		t.Fatal(err)
	}
	c.command = append(c.command, "--file", "docker-compose.yml", "--project-directory", folder)
	c.image = testport.Address(t) + "/" + c.project // a pull would fail without leaving this machine
	c.environment = append(c.environment, "DEMS_IMAGE="+c.image)
	t.Cleanup(c.remove)

	c.up()
	built := c.inspect("pki", "{{.Image}}")
	for _, service := range c.Processes() {
		if image := c.inspect(service, "{{.Image}}"); image != built {
			t.Errorf("%s has the image %s, want %s", service, image, built)
		}
	}
}
