package resources

import (
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/fstest"

	"dems/internal/program/memory"
)

// TestMemoryIsScarce fakes the files of /proc and of control groups, in versions 1 and 2. Memory is scarce if the
// machine or any of the process's groups has less than its reserve left. That is a twentieth of its size, raised to 128
// MiB, or to a third of the size if that is less. Caches that can be dropped count as free, but swap and tmpfs don't.
func TestMemoryIsScarce(t *testing.T) {
	type files = map[string]string
	const (
		// A group's limit of 1 GB, a usage just below it, and how version 1 shows that there is no limit.
		limit, nearly, none = "1000000000\n", "990000000\n", "9223372036854771712\n"

		full = "MemTotal:  8000000 kB\nMemAvailable:  9000 kB\n"
		arc  = "proc/spl/kstat/zfs/arcstats" // ZFS's cache, which can shrink to c_min; lines are "name type value"

		top   = "sys/fs/cgroup/"
		slice = top + "system.slice/"
		unit  = slice + "dems.service/"
	)
	v2 := files{
		"proc/self/cgroup":      "0::/system.slice/dems.service\n",
		"proc/self/mountinfo":   "30 23 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n",
		unit + "memory.max":     "max\n",
		unit + "memory.current": nearly,
	}
	v1 := files{
		"proc/self/cgroup": "5:cpu,cpuacct:/\n4:memory:/docker/abc/dems\n0::/other\n",
		"proc/self/mountinfo": "30 23 0:26 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n" +
			"31 23 0:27 /docker/abc /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n",
		top + "memory/dems/memory.stat":           "hierarchical_memory_limit " + none,
		top + "memory/dems/memory.usage_in_bytes": nearly,
	}

	for _, test := range []struct {
		name         string
		system, more files // added to a machine with half of its 8 GB available
		want         bool
	}{
		{"no Linux", nil, files{"proc/meminfo": ""}, false},
		{"machine", nil, files{"proc/meminfo": "MemTotal:  8000000 kB\nMemAvailable:  9000 kB\n"}, true},
		{"no limit", v2, nil, false},
		{"MemoryMax", v2, files{unit + "memory.max": limit}, true},
		{"MemoryHigh", v2, files{unit + "memory.high": limit}, true},
		{"MemoryHigh below MemoryMax", v2, files{unit + "memory.high": limit, unit + "memory.max": "4000000000"}, true},
		{"MemoryHigh above MemoryMax", v2, files{unit + "memory.high": "4000000000", unit + "memory.max": limit}, true},
		{"swap", nil, files{"proc/meminfo": full + "SwapFree:  4000000 kB\n"}, true},
		{"ZFS cache", nil, files{"proc/meminfo": full, arc: "c_min  4  250000000\nsize  4  4000000000\n"}, false},
		{"ZFS cache of this machine", nil, files{"proc/meminfo": full, arc: "size 4 4000000000\nmemory_all_bytes 4 8190000000\n"}, false},
		// ZFS sees 64 GB, so this is a container, in which the host's cache frees nothing.
		{"ZFS cache of the host", nil, files{"proc/meminfo": full, arc: "size 4 4000000000\nmemory_all_bytes 4 64000000000\n"}, true},
		{"ZFS cache at its minimum", nil, files{"proc/meminfo": full, arc: "c_min  4  4000000000\nsize  4  3900000000\n"}, true},
		{"ZFS cache outside a full group", v2, files{unit + "memory.max": limit, arc: "c_min  4  0\nsize  4  4000000000\n"}, true},
		{"parent", v2, files{slice + "memory.max": limit, slice + "memory.current": nearly}, true},
		{"container", v2, files{
			"proc/self/cgroup": "0::/\n", top + "memory.max": limit, top + "memory.current": nearly,
		}, true},
		// The reserve of a group of 200 MB is 67 MB.
		{"small, below its reserve", v2, files{unit + "memory.max": "200000000", unit + "memory.current": "140000000"}, true},
		{"small", v2, files{unit + "memory.max": "200000000", unit + "memory.current": "100000000"}, false},
		{"page cache", v2, files{
			unit + "memory.max": limit, unit + "memory.stat": "inactive_file 0\nactive_file 500000000\n",
		}, false},
		{"cache grew between two reads", v2, files{
			unit + "memory.max": limit, unit + "memory.stat": "inactive_file 995000000\n",
		}, false},
		{"tmpfs", v2, files{
			unit + "memory.max": limit, unit + "memory.stat": "file 500000000\nshmem 500000000\nactive_file 0\n",
		}, true},
		{"v1 without a limit", v1, nil, false},
		{"v1", v1, files{top + "memory/dems/memory.stat": "hierarchical_memory_limit " + limit}, true},
		{"v1 parent", v1, files{
			top + "memory/memory.limit_in_bytes": limit, top + "memory/memory.usage_in_bytes": nearly,
		}, true},
		{"v1 page cache", v1, files{
			top + "memory/dems/memory.stat": "hierarchical_memory_limit " + limit + "total_active_file 500000000\n",
		}, false},
	} {
		all := files{"proc/meminfo": "MemTotal:  8000000 kB\nMemFree:  1 kB\nMemAvailable:  4000000 kB\n"}
		maps.Copy(all, test.system)
		maps.Copy(all, test.more)
		root := fstest.MapFS{}
		for name, text := range all {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}

		if got := isScarce(memory.Find(root)); got != test.want {
			t.Errorf("%s: scarce is %v", test.name, got)
		}
	}
}

// The reserve of this machine of 1 GB is 128 MiB. Below twice the reserve, a warning suggests archiving events. Below
// the reserve, the shortage replaces that warning.
func TestMemoryIsAnnouncedBeforeItIsScarce(t *testing.T) {
	for availableMiB, want := range map[int]struct{ warns, isShort bool }{300: {}, 200: {warns: true}, 100: {isShort: true}} {
		meminfo := fmt.Appendf(nil, "MemTotal: 1000000 kB\nMemAvailable: %d kB\n", availableMiB<<10)
		m := memory.Find(fstest.MapFS{"proc/meminfo": {Data: meminfo}})
		s := &Shortage{
			Look:          func() string { return map[bool]string{true: "memory"}[isScarce(m)] },
			IsMemoryTight: func() bool { return hasLessThan(m, 2) }, Logger: slog.New(slog.DiscardHandler),
		}

		s.Note()
		warns := strings.Contains(fmt.Sprint(s.Warnings()), "demsctl event archive")
		if warns != want.warns || (s.Last() != "") != want.isShort {
			t.Errorf("with %d MiB left: %v, short of %q", availableMiB, s.Warnings(), s.Last())
		}
	}
}
