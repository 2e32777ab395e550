package backupjob

import (
	"errors"
	"io/fs"
	"os"
	"time"
)

const (
	// progressSuffix names the file that says how far the continuous backup has got. Every change before its
	// modification time has been saved and copied.
	progressSuffix = ".log"
	// enabledSuffix names an optional symbolic link to a file that exists while the service is enabled. A service that
	// is disabled runs no code, so it could not remove the progress file itself.
	enabledSuffix  = ".log-enabled"
	uncopiedSuffix = ".uncopied"
)

// BeginProgress creates the progress file, unless it exists.
func BeginProgress(stamp string) error {
	if stamp == "" {
		return nil
	}
	file, err := os.OpenFile(stamp+progressSuffix, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return file.Close()
}

// SetProgress records that every change before safeAt has been saved and copied. It does nothing before BeginProgress.
func SetProgress(stamp string, safeAt time.Time) error {
	if stamp == "" {
		return nil
	}
	if err := os.Chtimes(stamp+progressSuffix, time.Time{}, safeAt); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Progress returns the time of the last SetProgress. isActive is false before BeginProgress, and while the service is disabled.
func Progress(stamp string) (safeAt time.Time, isActive bool) {
	info, err := os.Stat(stamp + progressSuffix)
	if stamp == "" || err != nil {
		return time.Time{}, false
	}

	_, linkErr := os.Lstat(stamp + enabledSuffix)
	_, targetErr := os.Stat(stamp + enabledSuffix)
	isDisabled := linkErr == nil && errors.Is(targetErr, fs.ErrNotExist)
	return info.ModTime(), !isDisabled
}

// SetUncopied records whether the backup job lacks a copy command.
func SetUncopied(stamp string, isUncopied bool) error {
	switch {
	case stamp == "" || IsUncopied(stamp) == isUncopied:
		return nil
	case isUncopied:
		return os.WriteFile(stamp+uncopiedSuffix, nil, 0o644)
	}
	return os.Remove(stamp + uncopiedSuffix)
}

// IsUncopied returns the value of the last SetUncopied, or false.
func IsUncopied(stamp string) bool {
	_, err := os.Stat(stamp + uncopiedSuffix)
	return stamp != "" && err == nil
}
