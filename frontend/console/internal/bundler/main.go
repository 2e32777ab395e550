// Command bundler turns the sources of the console into the files that front ends serve. make bundle runs it.
//
//	bundler SOURCES OUTPUT
//
// It replaces the directory OUTPUT. The same sources always give the same files. This is the only package that imports
// esbuild, so demsd doesn't contain it.
package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
)

// checksumsName is the list of sources, by which a test finds a stale bundle without compiling esbuild.
const checksumsName = "sources.sha256"

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: bundler SOURCES OUTPUT")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "bundler:", err)
		os.Exit(1)
	}
}

func run(sources, output string) error {
	sources, err := filepath.Abs(sources)
	if err != nil {
		return err
	}
	files, err := bundle(sources)
	if err != nil {
		return err
	}
	list, err := checksums(sources)
	if err != nil {
		return err
	}

	if err := empty(output); err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(output, name+".gz"), compress(content), 0o644); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(output, checksumsName), list, 0o644)
}

// empty creates the directory output, or removes an earlier bundle from it.
func empty(output string) error {
	if err := os.MkdirAll(output, 0o755); err != nil {
		return err
	}
	entries, err := os.ReadDir(output)
	for _, entry := range entries {
		if name := entry.Name(); path.Ext(name) == ".gz" {
			err = errors.Join(err, os.Remove(filepath.Join(output, name)))
		}
	}
	return err
}

// checksums lists everything that can change the bundle, including this program, in the format of sha256sum.
func checksums(sources string) (list []byte, err error) {
	add := func(name string) error {
		content, err := os.ReadFile(filepath.Join(sources, name))
		list = fmt.Appendf(list, "%x  %s\n", sha256.Sum256(content), name)
		return err
	}

	err = fs.WalkDir(os.DirFS(sources), ".", func(name string, _ fs.DirEntry, err error) error {
		isSource := slices.Contains([]string{".html", ".js", ".css", ".svg"}, path.Ext(name))
		isBundler := strings.HasPrefix(name, "internal/bundler/") && path.Ext(name) == ".go"
		if err != nil || !isSource && !isBundler {
			return err
		}
		return add(name)
	})
	if err != nil {
		return nil, err
	}
	err = add(englishCatalogue)
	return list, err
}

// compress compresses content with gzip, and does a little better than Go's own package. Brotli would save a few kilobytes,
// but would need another dependency and a second copy of each file.
func compress(content []byte) []byte {
	var packed bytes.Buffer
	packer, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // it fails only for an unknown level
	_, _ = packer.Write(content)                                    // a buffer takes everything
	_ = packer.Close()
	return packed.Bytes()
}
