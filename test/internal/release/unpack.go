package release

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// Unpack writes the folders and files of a .tar.gz into a folder, with their permissions.
func Unpack(archive, folder string) error {
	file, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer file.Close()

	plain, err := gzip.NewReader(file)
	if err != nil {
		return fmt.Errorf("%s: %w", archive, err)
	}

	entries := tar.NewReader(plain)
	for {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = unpackEntry(header, entries, folder)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", archive, err)
		}
	}
}

func unpackEntry(header *tar.Header, content io.Reader, folder string) error {
	path, mode := filepath.Join(folder, header.Name), header.FileInfo().Mode()
	switch {
	case !filepath.IsLocal(header.Name):
		return fmt.Errorf("%s is outside the archive", header.Name)
	case mode.IsDir():
		return os.MkdirAll(path, mode.Perm())
	case !mode.IsRegular():
		return fmt.Errorf("%s is neither a folder nor a file", header.Name)
	}

	data, err := io.ReadAll(content)
	if err != nil {
		return err
	}
	return os.WriteFile(path, data, mode.Perm())
}
