package crash

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// childVariable names the crash that the test program is to suffer.
const childVariable = "DEMS_TEST_CRASH"

var crashes = map[string]struct {
	suffer func()
	says   string
}{
	"panic":              {func() { panic("on purpose") }, "panic: on purpose"},
	"another goroutine":  {func() { go panic("on purpose") }, "panic: on purpose"},
	"fatal error":        {func() { new(sync.Mutex).Unlock() }, "fatal error: sync: unlock of unlocked mutex"},
	"stack overflow":     {func() { debug.SetMaxStack(1 << 16); os.Exit(descend(1 << 30)) }, "fatal error: stack overflow"},
	"a mapped file ends": {readPastTheEnd, "fatal error: fault"},
	"a signal":           {func() { _ = syscall.Kill(os.Getpid(), syscall.SIGSEGV) }, "SIGSEGV"},
}

func descend(depth int) int {
	if depth == 0 {
		return 0
	}
	return descend(depth-1) + 1
}

// readPastTheEnd does what a database does whose file was cut short.
func readPastTheEnd() {
	file, _ := os.Create("empty")
	mapped, _ := syscall.Mmap(int(file.Fd()), 0, 1, syscall.PROT_READ, syscall.MAP_SHARED)
	os.Exit(int(mapped[0]))
}

func TestMain(m *testing.M) {
	name := os.Getenv(childVariable)
	if name == "" {
		os.Exit(m.Run())
	}

	BySignal()
	if name == "none" {
		filter, _ := os.ReadFile("/proc/self/coredump_filter")
		_, _ = os.Stdout.Write(filter)
		return
	}
	crashes[name].suffer()
	time.Sleep(time.Minute) // the crash ends it
}

// child returns the test program as a child that may dump as large a core as this machine allows.
func child(t *testing.T, crash, traceback string) *exec.Cmd {
	t.Helper()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	command := exec.CommandContext(t.Context(), "sh", "-c", `ulimit -c "$(ulimit -H -c)"; exec "$0"`, program)
	command.Dir = t.TempDir()
	command.Env = append(os.Environ(), childVariable+"="+crash, "GOTRACEBACK="+traceback)
	return command
}

func TestCrashEndsBySignalWithoutCore(t *testing.T) {
	for name, crash := range crashes {
		t.Run(name, func(t *testing.T) {
			command := child(t, name, "")
			output, err := command.CombinedOutput()
			if command.ProcessState == nil {
				t.Fatal(err)
			}

			status := command.ProcessState.Sys().(syscall.WaitStatus)
			if status.Signal() != Signal || !strings.Contains(string(output), crash.says) {
				t.Errorf("%v after %.300s", err, output)
			}

			files, _ := os.ReadDir(command.Dir)
			for _, file := range files {
				if strings.HasPrefix(file.Name(), "core") {
					t.Errorf("it has left %s", file.Name())
				}
			}
		})
	}
}

// TestMemoryIsDumpedOnlyOnRequest covers collectors of core dumps, for which the limit does not count.
func TestMemoryIsDumpedOnlyOnRequest(t *testing.T) {
	inherited, _ := os.ReadFile("/proc/self/coredump_filter")
	nothing := ""
	if runtime.GOOS == "linux" {
		nothing = "00000000\n"
	}

	for traceback, want := range map[string]string{"": nothing, "all": nothing, "crash": string(inherited)} {
		filter, err := child(t, "none", traceback).Output()
		if err != nil || string(filter) != want {
			t.Errorf("GOTRACEBACK=%s: the filter is %q, want %q; %v", traceback, filter, want, err)
		}
	}
}
