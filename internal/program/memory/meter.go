// Package memory measures how much memory is left for this process, and keeps a command that builds a whole state
// within that. It only reads files of the kernel. Guard starts one goroutine.
package memory

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Meter measures how much memory is left for a process on Linux. Elsewhere the files are missing, and memory is never
// scarce.
type Meter struct {
	root   fs.FS
	groups []string // the folders of the process's control group and of its parents
	files  *groupFiles
}

// groupFiles names the figures of a control group in one version of the kernel's interface.
type groupFiles struct {
	limit, usage string
	throttle     string   // above it, the kernel slows the group down until it nearly stands still; "" if none
	inherited    string   // in memory.stat: the least limit of all parents, hidden ones too; "" if none
	reclaimable  []string // in memory.stat: usage that the kernel frees before it kills a process
}

var (
	groupsV1 = &groupFiles{
		limit: "memory.limit_in_bytes", usage: "memory.usage_in_bytes", inherited: "hierarchical_memory_limit",
		reclaimable: []string{"total_active_file", "total_inactive_file"},
	}
	groupsV2 = &groupFiles{
		limit: "memory.max", throttle: "memory.high", usage: "memory.current",
		reclaimable: []string{"active_file", "inactive_file", "slab_reclaimable"},
	}
)

// Own returns the meter of this process. Its groups are looked up once, their limits every time.
var Own = sync.OnceValue(func() *Meter { return Find(os.DirFS("/")) })

// Find finds the control groups that can limit the memory of the process. root is the file system with /proc and /sys.
func Find(root fs.FS) *Meter {
	m := &Meter{root: root}

	own := ""
	for line := range strings.Lines(m.read("proc/self/cgroup")) { // ID:controllers:group
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case len(fields) < 3:
		case namesMemory(fields[1]):
			own, m.files = fields[2], groupsV1
		case fields[1] == "" && m.files == nil:
			own, m.files = fields[2], groupsV2
		}
	}

	for line := range strings.Lines(m.read("proc/self/mountinfo")) {
		before, after, _ := strings.Cut(line, " - ")
		mount, system := strings.Fields(before), strings.Fields(after)
		if len(mount) < 5 || len(system) < 3 {
			continue
		}

		isV1 := system[0] == "cgroup" && namesMemory(system[2])
		if m.files == groupsV1 && isV1 || m.files == groupsV2 && system[0] == "cgroup2" {
			m.groups = append(m.groups, groupFolders(own, mount[3], mount[4])...)
		}
	}
	return m
}

func namesMemory(list string) bool { return slices.Contains(strings.Split(list, ","), "memory") }

// groupFolders returns the folders of a group and its parents in a mount that shows the groups from
// top down. In a container, top is often the group itself.
func groupFolders(group, top, mountPoint string) (folders []string) {
	below, visible := strings.CutPrefix(group+"/", strings.TrimSuffix(top, "/")+"/")
	if !visible {
		return nil
	}

	for below = path.Join("/", below); ; below = path.Dir(below) {
		folders = append(folders, path.Join(".", mountPoint, below))
		if below == "/" {
			return folders
		}
	}
}

// Pool is the memory of the machine or of a control group, in bytes.
//
// Swap never counts. The garbage collector and the audits keep reading a whole state, so a node that has to swap stalls.
type Pool struct {
	Total     uint64
	Available uint64 // includes the caches that the kernel can free
}

// Pools returns the machine and each control group that has a lower limit. The process has to fit into all of them.
func (m *Meter) Pools() []Pool {
	machine := m.read("proc/meminfo")
	total := figure(machine, "MemTotal:") << 10
	if total == 0 {
		return nil
	}
	available := figure(machine, "MemAvailable:")<<10 + m.reclaimableARC(total)
	pools := []Pool{{Total: total, Available: min(available, total)}}

	for i, group := range m.groups {
		limit := number(m.read(group, m.files.limit))
		if i == 0 && m.files.inherited != "" {
			limit = figure(m.read(group, "memory.stat"), m.files.inherited)
		}
		if m.files.throttle != "" {
			if throttle := number(m.read(group, m.files.throttle)); throttle != 0 && (limit == 0 || throttle < limit) {
				limit = throttle
			}
		}
		if limit == 0 || limit > total { // the machine is the limit
			continue
		}

		used, stat := number(m.read(group, m.files.usage)), m.read(group, "memory.stat")
		for _, name := range m.files.reclaimable {
			used -= min(used, figure(stat, name))
		}
		pools = append(pools, Pool{Total: limit, Available: limit - min(limit, used)})
	}
	return pools
}

// reclaimableARC returns the bytes that ZFS would release from its cache, the ARC. The kernel leaves them out of
// MemAvailable (openzfs/zfs#10255), although the ARC grows into nearly all free memory. It never shrinks below c_min.
// total is MemTotal, in bytes.
func (m *Meter) reclaimableARC(total uint64) uint64 {
	stats := m.read("proc/spl/kstat/zfs/arcstats")

	// In an LXC container, meminfo describes the container, but arcstats the host. Its cache frees nothing in here.
	if all := figure(stats, "memory_all_bytes"); all != 0 && max(all, total)-min(all, total) > total/32 {
		return 0
	}

	size := figure(stats, "size")
	return size - min(size, figure(stats, "c_min"))
}

// used returns the bytes of this process that the kernel cannot take back.
func (m *Meter) used() uint64 { return figure(m.read("proc/self/status"), "RssAnon:") << 10 }

// read returns a file of the kernel, "" if this system does not have it.
func (m *Meter) read(name ...string) string {
	data, _ := fs.ReadFile(m.root, path.Join(name...))
	return string(data)
}

// figure returns the last number in the line that begins with name, 0 if there is none. In the statistics of ZFS, the
// first one is a type.
func figure(lines, name string) uint64 {
	for line := range strings.Lines(lines) {
		if words := strings.Fields(strings.TrimSuffix(strings.TrimSpace(line), "kB")); len(words) > 1 && words[0] == name {
			return number(words[len(words)-1])
		}
	}
	return 0
}

// number returns the number with which a text begins, 0 for anything else, such as "max".
func number(text string) uint64 {
	digits, _, _ := strings.Cut(strings.TrimSpace(text), " ")
	value, _ := strconv.ParseUint(digits, 10, 64)
	return value
}
