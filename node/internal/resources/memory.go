package resources

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// memoryFloor is the least reserve of memory that is not tiny. Page cache counts as free, but a node needs some of it
// for its code and its Raft log, or it thrashes. The rest is for garbage, and for the copies during a snapshot.
const memoryFloor = 128 << 20

// memory says how much memory is left for a process on Linux. Elsewhere the files are missing, and
// memory is never scarce.
type memory struct {
	root   fs.FS
	groups []string // the folders of the process's control group and of its parents
	files  *groupFiles
}

// groupFiles names the figures of a control group in one version of the kernel's interface.
type groupFiles struct {
	limit, usage string
	inherited    string   // in memory.stat: the least limit of all parents, hidden ones too; "" if none
	reclaimable  []string // in memory.stat: usage that the kernel frees before it kills a process
}

var (
	groupsV1 = &groupFiles{
		limit: "memory.limit_in_bytes", usage: "memory.usage_in_bytes", inherited: "hierarchical_memory_limit",
		reclaimable: []string{"total_active_file", "total_inactive_file"},
	}
	groupsV2 = &groupFiles{
		limit: "memory.max", usage: "memory.current",
		reclaimable: []string{"active_file", "inactive_file", "slab_reclaimable"},
	}
)

// ownMemory is the memory of this process. Its groups are looked up once, their limits every time.
var ownMemory = sync.OnceValue(func() *memory { return findMemory(os.DirFS("/")) })

// findMemory finds the control groups that can limit the memory of the process.
func findMemory(root fs.FS) *memory {
	m := &memory{root: root}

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

// isScarce reports whether the machine or one of the groups has nearly no memory left.
func (m *memory) isScarce() bool { return m.hasLessThan(1) }

// IsMemoryTight reports whether this process has less than twice its reserve of memory left.
func IsMemoryTight() bool { return ownMemory().hasLessThan(2) }

// hasLessThan reports whether the machine or one of the groups has less memory left than so many reserves.
func (m *memory) hasLessThan(reserves uint64) bool {
	machine := m.read("proc/meminfo")
	total := figure(machine, "MemTotal:") << 10
	if figure(machine, "MemAvailable:")<<10 < reserves*reserve(total, memoryFloor) {
		return true
	}

	for i, group := range m.groups {
		limit := number(m.read(group, m.files.limit))
		if i == 0 && m.files.inherited != "" {
			limit = figure(m.read(group, "memory.stat"), m.files.inherited)
		}
		if limit == 0 || limit > total { // the machine is the limit
			continue
		}

		used, stat := number(m.read(group, m.files.usage)), m.read(group, "memory.stat")
		for _, name := range m.files.reclaimable {
			used -= min(used, figure(stat, name))
		}
		if used+reserves*reserve(limit, memoryFloor) > limit {
			return true
		}
	}
	return false
}

// read returns a file of the kernel, "" if this system does not have it.
func (m *memory) read(name ...string) string {
	data, _ := fs.ReadFile(m.root, path.Join(name...))
	return string(data)
}

// figure returns the number in the line that begins with a name, 0 if there is none.
func figure(lines, name string) uint64 {
	for line := range strings.Lines(lines) {
		if rest, found := strings.CutPrefix(line, name+" "); found {
			return number(rest)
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
