package main

import (
	"compress/gzip"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"dems/internal/program/help"
)

// completions has the place where each shell looks for the completion of a program.
var completions = map[string]string{
	"bash": "bash-completion/completions/%s", "fish": "fish/vendor_completions.d/%s.fish", "zsh": "zsh/vendor-completions/_%s",
}

const changelog = `dems (%s) unstable; urgency=medium

  * CHANGELOG.md says what each version brings.

 -- %s  %s
`

// writeShared writes the manual pages, the completions, the changelog and the licences.
func (r *release) writeShared() error {
	licences, err := moduleLicences()
	if err != nil {
		return err
	}
	files := map[string]string{
		"doc/dems/changelog.gz":       fmt.Sprintf(changelog, r.version, r.maintainer, r.time.Format(time.RFC1123Z)),
		"doc/dems/module-licences.gz": licences,
	}

	for _, p := range programs {
		path := filepath.Join(r.native, p.name)
		commands, err := help.Of(context.Background(), path)
		if err != nil {
			return err
		}
		files["man/man1/"+p.name+".1.gz"] = r.manualPage(p, commands)

		for shell, place := range completions {
			if files[fmt.Sprintf(place, p.name)], err = output(nil, path, "completion", shell); err != nil {
				return err
			}
		}
	}

	for name, text := range files {
		path, data := filepath.Join(r.shared, name), []byte(text)
		if strings.HasSuffix(name, ".gz") {
			data = compress(data, gzip.BestCompression) // as Debian's policy asks
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

var licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice)([.-]|$)`)

// moduleLicences returns the licences of the modules that the programs contain. Most ask to be passed on with them.
func moduleLicences() (string, error) {
	const format = "{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}} {{.Dir}}{{end}}{{end}}"
	listed, err := output([]string{"GOOS=linux"}, "go", "list", "-deps", "-f", format, "./cmd/...")
	if err != nil {
		return "", err
	}

	var text strings.Builder
	text.WriteString("The programs of DEMS contain these Go modules, unchanged. go mod download fetches their source.\n" +
		"They also contain Go's runtime and standard library, whose licence is that of golang.org/x/sys.\n")
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(listed))) {
		module, folder, _ := strings.Cut(strings.TrimSpace(line), " ")
		entries, err := os.ReadDir(folder)
		if err != nil {
			return "", err
		}

		entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return e.IsDir() || !licenceFile.MatchString(e.Name()) })
		if len(entries) == 0 {
			return "", fmt.Errorf("the module %s has no licence in %s", module, folder)
		}
		for _, entry := range entries {
			licence, err := os.ReadFile(filepath.Join(folder, entry.Name()))
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&text, "\n===== %s, %s =====\n\n%s", module, entry.Name(), licence)
		}
	}
	return text.String(), nil
}
