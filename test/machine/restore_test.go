//go:build linux

package machine

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/season"
	"dems/test/testscale"
)

// TestRestoreInOneGigabyte restores and recovers a year of sales by the manual, in a container with 1 GB of memory. The
// steps are in testdata/restore.sh, which uses the fake systemd of test/manual. To simulate the operating system and a
// busy front end, it fills all memory but $SPARE_MIB. That is too little for a second copy of the state, at either test
// scale.
func TestRestoreInOneGigabyte(t *testing.T) {
	harness.AloneIfMeasured(t)
	engine := newComposeCluster(t)
	engine.createEmptyImage()

	tickets := testscale.Of(300_000, 1_000_000)
	scratch, year := tempDirOnDisk(t), season.New(tickets)
	file, err := os.Create(filepath.Join(scratch, "tonight.backup"))
	harness.MustSucceed(t, err)
	buffer := bufio.NewWriter(file)
	harness.MustSucceed(t, errors.Join(year.WriteBackup(buffer), buffer.Flush(), file.Close()))

	checkout, err := filepath.Abs("../..")
	harness.MustSucceed(t, err)
	const memoryBytes = "1000000000"
	command := []string{
		"docker", "run", "--detach", "--name", engine.image, "--network", "none", "--memory", memoryBytes, "--memory-swap", memoryBytes,
		"--shm-size", memoryBytes, "--volume", scratch + ":" + scratch, "--workdir", scratch,
	}
	// The image is empty, so the container uses this machine's tools.
	for _, dir := range []string{"/usr", "/bin", "/lib", "/lib64", "/etc/ssl", "/etc/alternatives", checkout, harness.Programs} {
		if _, err := os.Stat(dir); err == nil {
			command = append(command, "--volume", dir+":"+dir+":ro")
		}
	}
	for _, variable := range []string{
		"PATH=" + harness.Programs + ":/usr/bin:/bin", "SCRATCH=" + scratch, "CHECKOUT=" + checkout, "LIMIT=" + memoryBytes,
		fmt.Sprint("TICKETS=", year.Sold()), fmt.Sprint("SPARE_MIB=", testscale.Of(120, 300)),
		"RESTORE=" + blockOf(t, "restore.md"), "RECOVER=" + blockOf(t, "disaster-recovery.md"),
	} {
		command = append(command, "--env", variable)
	}

	engine.run(append(command, engine.image, "bash", filepath.Join(checkout, "test/machine/testdata/restore.sh"))...)
	t.Cleanup(func() { engine.run("docker", "rm", "--force", engine.image) })
	status := harness.RunTool(t, "", "docker", "wait", engine.image)

	killed := engine.run("docker", "inspect", "--format", "{{.State.OOMKilled}}", engine.image)
	said, err := engine.try("docker", "logs", engine.image)
	t.Log(said.Stdout, said.Stderr)
	if status != "0" || killed != "false" || err != nil {
		t.Errorf("exit status %s, killed for memory: %s, %v\n%s", status, killed, err, harness.Tail(filepath.Join(scratch, "dems-node.out")))
	}
}

// blockOf returns the code block of the page docs/operating/name that is marked as tested by the calling test.
func blockOf(t *testing.T, name string) string {
	page, err := os.ReadFile("../../docs/operating/" + name)
	harness.MustSucceed(t, err)
	block := regexp.MustCompile("(?s)```sh tested-by=" + t.Name() + "\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatalf("%s has no commands for this test", name)
	}
	return string(block[1])
}
