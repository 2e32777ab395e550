package target

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// commandLine is the arguments of a process with a space between them, as ps prints them. It cannot
// be split again, because arguments may contain spaces.
type commandLine string

// commandOf returns the command line of a process, "" if there is none.
func commandOf(system string, pid int) commandLine {
	if system == "linux" {
		data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		arguments := strings.TrimSuffix(string(data), "\x00")
		return commandLine(strings.ReplaceAll(arguments, "\x00", " "))
	}

	line, _ := exec.Command("ps", "-ww", "-o", "command=", "-p", strconv.Itoa(pid)).Output()
	return commandLine(strings.TrimSpace(string(line)))
}

// after returns everything that follows a flag, "" if the flag is absent.
func (c commandLine) after(flag string) string {
	_, rest, _ := strings.Cut(string(c), " "+flag+" ")
	return rest
}

// word returns the value of a flag whose values contain no space.
func (c commandLine) word(flag string) string {
	value, _, _ := strings.Cut(c.after(flag), " ")
	return value
}

// namesFolder reports whether the value of flag is an absolute path to the directory folder. A path can itself contain
// " --", so each occurrence of that is tried as the end of the value.
func (c commandLine) namesFolder(flag, folder string) bool {
	rest := c.after(flag)
	wanted, err := os.Stat(folder)
	if err != nil || !filepath.IsAbs(rest) {
		return false
	}

	parts := strings.Split(rest, " --")
	for i := range parts {
		found, err := os.Stat(strings.Join(parts[:i+1], " --"))
		if err == nil && os.SameFile(found, wanted) {
			return true
		}
	}
	return false
}
