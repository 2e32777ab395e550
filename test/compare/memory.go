package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// memoryFiles names the files of a control group in one version of the kernel's interface.
type memoryFiles struct{ limit, swap, peak, events string }

var (
	memoryV1 = memoryFiles{"memory.limit_in_bytes", "memory.swappiness", "memory.max_usage_in_bytes", "memory.oom_control"}
	memoryV2 = memoryFiles{"memory.max", "memory.swap.max", "memory.peak", "memory.events"}
)

// memoryGroup is a control group whose processes share limited memory, and no swap. A nil group limits nothing.
type memoryGroup struct {
	dir   string
	files memoryFiles
}

// withMemoryGroup creates a group with limit bytes for use, which must stop its processes. With 0, the group is nil.
func withMemoryGroup(limit uint64, use func(*memoryGroup) error) (err error) {
	if limit == 0 {
		return use(nil)
	}
	g, err := newMemoryGroup()
	if err != nil {
		return fmt.Errorf("-memory needs Linux, and the right to create a control group: %w", err)
	}
	defer func() { err = errors.Join(err, os.Remove(g.dir)) }()

	if err := cmp.Or(g.set(g.files.limit, limit), g.set(g.files.swap, 0)); err != nil {
		return fmt.Errorf("-memory: %w", err)
	}
	return use(g)
}

func newMemoryGroup() (*memoryGroup, error) {
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}

	parent, files := "", memoryV2
	for line := range strings.SplitSeq(string(groups), "\n") {
		if _, own, isV1 := strings.Cut(line, ":memory:"); isV1 {
			parent, files = filepath.Join("memory", own), memoryV1
			break
		}
		if own, isV2 := strings.CutPrefix(line, "0::"); isV2 {
			parent = filepath.Dir(own) // in version 2, a group with processes cannot limit its children
		}
	}
	dir, err := os.MkdirTemp(filepath.Join("/sys/fs/cgroup", parent), "dems-compare-")
	return &memoryGroup{dir, files}, err
}

// set never creates the file, because a limit in an ordinary directory would silently have no effect.
func (g *memoryGroup) set(name string, value uint64) error {
	file, err := os.OpenFile(filepath.Join(g.dir, name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteString(strconv.FormatUint(value, 10))
	return errors.Join(err, file.Close())
}

// command is exec.Command for a process in the group. It joins before program starts, which then sees its limit.
func (g *memoryGroup) command(program string, args ...string) *exec.Cmd {
	if g == nil {
		return exec.Command(program, args...)
	}
	return exec.Command("sh", append([]string{"-c", `echo $$ > "$0/cgroup.procs" && exec "$@"`, g.dir, program}, args...)...)
}

// inspect notes how many processes the kernel has killed, and the most memory that the group has used.
func (g *memoryGroup) inspect(f figures) error {
	if g == nil {
		return nil
	}
	events, err := os.ReadFile(filepath.Join(g.dir, g.files.events))
	if err != nil {
		return err
	}
	var kills float64
	_, count, _ := strings.Cut(string(events), "\noom_kill ")
	if _, err := fmt.Sscan(count, &kills); err != nil {
		return fmt.Errorf("oom_kill in %s: %w", g.files.events, err)
	}
	f[processesKilled] = kills

	peak, err := firstNumber(filepath.Join(g.dir, g.files.peak))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // version 2 has it from Linux 5.19 on
	}
	f[groupPeak] = float64(peak >> 20)
	return err
}
