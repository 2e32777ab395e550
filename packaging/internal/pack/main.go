// Command pack makes the files that users download, from programs that are built already. make deb and make dist run
// it in the root of the source. Equal programs and equal sources give equal bytes, whatever the time, the user and the
// modes of the files.
package main

import (
	"bytes"
	"cmp"
	"debug/buildinfo"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// nfpm writes the Debian packages. This version needs Go 1.27.4, which the go command downloads if it is older.
const nfpm = "github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1"

// undated is the time of the files of programs that were built without git.
const undated = "2020-01-01T00:00:00Z"

type program struct{ name, purpose string }

var programs = []program{
	{"demsd", "run the servers of DEMS, a store for events and bookings"},
	{"demsctl", "use and operate DEMS, a store for events and bookings"},
	{"demsmirror", "keep a SQL copy of DEMS, a store for events and bookings"},
}

// release is what all files of one version have in common.
type release struct {
	native     string // the folder with programs that this machine can run
	to         string // the folder that gets the files
	maintainer string

	version string
	time    time.Time
	shared  string // the folder with what a package has in /usr/share, beside the manual
}

func main() {
	var r release
	flag.StringVar(&r.native, "programs", "bin", "the `folder` with programs for this machine")
	flag.StringVar(&r.to, "to", "bin", "the `folder` that gets the files")
	flag.StringVar(&r.maintainer, "maintainer", "", "the package's `contact`, as in 'Name <address>'")
	flag.Usage = func() {
		log.Print("usage: pack FLAGS [FOLDER...]\n" +
			"Each folder's programs get an archive, a package if they are for Linux, and checksums.\n" +
			"Without a folder, those of -programs get a package.")
		flag.PrintDefaults()
	}

	log.SetFlags(0)
	flag.Parse()
	if err := r.pack(flag.Args()); err != nil {
		log.Fatal("pack: ", err)
	}
}

func (r *release) pack(folders []string) (err error) {
	if r.shared, err = os.MkdirTemp("", "dems-pack-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.shared)

	if err := r.identify(); err != nil {
		return err
	}
	if err := r.writeShared(); err != nil {
		return err
	}
	if len(folders) == 0 {
		return r.writePackage(r.native)
	}

	if err := r.clear(); err != nil {
		return err
	}
	for _, folder := range folders {
		if err := r.writeDownloads(folder); err != nil {
			return err
		}
	}
	return r.writeChecksums()
}

// identify takes the version and the time from the programs.
func (r *release) identify() error {
	printed, err := output(nil, filepath.Join(r.native, "demsd"), "version")
	if err != nil {
		return err
	}
	version, err := output(nil, "sh", "packaging/version.sh", strings.TrimSpace(strings.TrimPrefix(printed, "demsd")))
	if err != nil {
		return err
	}
	r.version = strings.TrimSpace(version)

	settings, err := settingsOf(r.native)
	if err != nil {
		return err
	}
	r.time, err = time.Parse(time.RFC3339, cmp.Or(settings["vcs.time"], undated))
	return err
}

// settingsOf returns how the programs in folder were built.
func settingsOf(folder string) (map[string]string, error) {
	info, err := buildinfo.ReadFile(filepath.Join(folder, "demsd"))
	if err != nil {
		return nil, err
	}

	settings := map[string]string{}
	for _, setting := range info.Settings {
		settings[setting.Key] = setting.Value
	}
	return settings, nil
}

// writePackage writes the Debian package of the programs in folder.
func (r *release) writePackage(folder string) error {
	settings, err := settingsOf(folder)
	if err != nil {
		return err
	}
	if settings["GOOS"] != "linux" {
		return fmt.Errorf("the programs in %s are for %s, and a package needs those for Linux; use make dist", folder, settings["GOOS"])
	}

	_, err = output([]string{
		"VERSION=" + r.version, "ARCH=" + settings["GOARCH"], "MAINTAINER=" + r.maintainer,
		"PROGRAMS=" + folder, "SHARED=" + r.shared, "SOURCE_DATE_EPOCH=" + strconv.FormatInt(r.time.Unix(), 10),
	}, "go", "run", nfpm, "package", "--config", "packaging/nfpm.yaml", "--packager", "deb", "--target", r.to)
	return err
}

// output runs a program with more variables in its environment, and returns what it prints.
func output(variables []string, program string, arguments ...string) (string, error) {
	var printed bytes.Buffer
	command := exec.Command(program, arguments...)
	command.Env = append(os.Environ(), variables...)
	command.Stdout = &printed
	command.Stderr = os.Stderr
	if err := command.Run(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", command, err, &printed)
	}
	return printed.String(), nil
}
