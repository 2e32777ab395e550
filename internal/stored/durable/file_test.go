package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path+".tmp", []byte("half a file, left by a killed process"), 0o666); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"first", "2nd"} {
		if err := Write(path, 0o600, []byte(text)); err != nil {
			t.Fatal(err)
		}
		if data, err := os.ReadFile(path); err != nil || string(data) != text {
			t.Errorf("the file has %q, %v; want %q", data, err, text)
		}
		if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
			t.Errorf("mode %v, %v", info.Mode(), err)
		}
	}
	if left, err := filepath.Glob(path + ".*"); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestFailedWrite(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "taken", "folder"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{filepath.Join(dir, "absent", "file"), filepath.Join(dir, "taken")} {
		if err := Write(path, 0o600, nil); err == nil {
			t.Errorf("%s was written", path)
		}
	}
	if info, err := os.Stat(filepath.Join(dir, "taken")); err != nil || info.Mode()&fs.ModeDir == 0 {
		t.Errorf("the folder is gone: %v", err)
	}
}

func TestCreateReplacesNothing(t *testing.T) {
	path := filepath.Join(t.TempDir(), "list.csv")
	if err := Create(path, []byte("first")); err != nil {
		t.Fatal(err)
	}
	if err := Create(path, []byte("2nd")); !errors.Is(err, fs.ErrExist) {
		t.Errorf("the second time: %v", err)
	}

	data, err := os.ReadFile(path)
	if entries, _ := os.ReadDir(filepath.Dir(path)); err != nil || string(data) != "first" || len(entries) != 1 {
		t.Errorf("the file has %q, %v; the folder has %v", data, err, entries)
	}
}

func TestFailedPublishLeavesNoFile(t *testing.T) {
	// A folder can neither be linked nor replace a file, so it gets as far as the reservation.
	for from, isMissing := range map[string]bool{filepath.Join(t.TempDir(), "swept"): true, t.TempDir(): false} {
		dir := t.TempDir()
		err := publish(from, filepath.Join(dir, "list.csv"))

		failed, _ := errors.AsType[*os.LinkError](err)
		if entries, _ := os.ReadDir(dir); failed == nil || isMissing != (failed.Op == "link") || len(entries) != 0 {
			t.Errorf("%s: %v, and the folder has %v", from, err, entries)
		}
	}
}
