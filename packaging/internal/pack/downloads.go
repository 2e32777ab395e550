package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const checksums = "SHA256SUMS"

// downloads returns the names of the packages and archives that have been written, in order.
func (r *release) downloads() ([]string, error) { return fs.Glob(os.DirFS(r.to), "dems_*") }

// clear removes the downloads of another version, which would be published with these.
func (r *release) clear() error {
	if err := os.MkdirAll(r.to, 0o755); err != nil {
		return err
	}
	names, err := r.downloads()
	if err != nil {
		return err
	}

	for _, name := range append(names, checksums) {
		if err := os.Remove(filepath.Join(r.to, name)); err != nil && !os.IsNotExist(err) {
			return err
		}
	}
	return nil
}

// writeDownloads writes the archive of the programs in folder, and for Linux their package.
func (r *release) writeDownloads(folder string) error {
	settings, err := settingsOf(folder)
	if err != nil {
		return err
	}
	if settings["GOOS"] == "linux" {
		if err := r.writePackage(folder); err != nil {
			return err
		}
	}

	sources := map[string]string{"LICENSE": "LICENSE", "CHANGELOG.md": "CHANGELOG.md"}
	for _, p := range programs {
		sources[p.name] = filepath.Join(folder, p.name)
	}
	err = fs.WalkDir(os.DirFS(r.shared), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			sources["share/"+name] = filepath.Join(r.shared, name)
		}
		return err
	})
	if err != nil {
		return err
	}
	return r.writeArchive(strings.Join([]string{"dems", r.version, settings["GOOS"], settings["GOARCH"]}, "_"), sources)
}

// writeArchive writes an archive of the folder root. sources has the path of each file in it, by its name there.
func (r *release) writeArchive(root string, sources map[string]string) error {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		data, err := os.ReadFile(sources[name])
		if err != nil {
			return err
		}

		header := tar.Header{Name: path.Join(root, name), Size: int64(len(data)), Mode: 0o644, ModTime: r.time}
		if slices.ContainsFunc(programs, func(p program) bool { return p.name == name }) {
			header.Mode = 0o755
		}
		if err := w.WriteHeader(&header); err != nil {
			return err
		}
		if _, err := w.Write(data); err != nil {
			return err
		}
	}

	if err := w.Close(); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.to, root+".tar.gz"), compress(archive.Bytes(), gzip.DefaultCompression), 0o644)
}

// compress returns data as gzip, without a name or a time.
func compress(data []byte, level int) []byte {
	var compressed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&compressed, level) // it fails only for an unknown level
	_, _ = w.Write(data)                            // a Buffer never fails
	_ = w.Close()
	return compressed.Bytes()
}

// writeChecksums writes the file that sha256sum --check reads, and prints it.
func (r *release) writeChecksums() error {
	names, err := r.downloads()
	if err != nil {
		return err
	}

	var lines []byte
	for _, name := range names {
		data, err := os.ReadFile(filepath.Join(r.to, name))
		if err != nil {
			return err
		}
		lines = fmt.Appendf(lines, "%x  %s\n", sha256.Sum256(data), name)
	}
	fmt.Printf("%s", lines)
	return os.WriteFile(filepath.Join(r.to, checksums), lines, 0o644)
}
