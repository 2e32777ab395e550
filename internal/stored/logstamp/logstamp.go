// Package logstamp owns the file through which the continuous backup tells a front end how far it has got. The file is
// beside the stamp of the last full backup. Every change before its modification time has been saved and copied.
//
// The functions do nothing if stamp is "".
package logstamp

import (
	"errors"
	"io/fs"
	"os"
	"time"
)

const (
	suffix = ".log"
	// enabledSuffix names an optional symbolic link to a file that exists while the service is enabled. A service that
	// is disabled runs no code, so it could not remove the stamp itself.
	enabledSuffix = ".log-enabled"
)

// Begin creates the file, unless it exists.
func Begin(stamp string) error {
	if stamp == "" {
		return nil
	}
	file, err := os.OpenFile(stamp+suffix, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return file.Close()
}

// Set records that every change before safeAt has been saved and copied. It does nothing before Begin.
func Set(stamp string, safeAt time.Time) error {
	if stamp == "" {
		return nil
	}
	if err := os.Chtimes(stamp+suffix, time.Time{}, safeAt); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Read returns the time of the last Set. isActive is false before Begin, and while the service is disabled.
func Read(stamp string) (safeAt time.Time, isActive bool) {
	info, err := os.Stat(stamp + suffix)
	if stamp == "" || err != nil {
		return time.Time{}, false
	}

	_, linkErr := os.Lstat(stamp + enabledSuffix)
	_, targetErr := os.Stat(stamp + enabledSuffix)
	isDisabled := linkErr == nil && errors.Is(targetErr, fs.ErrNotExist)
	return info.ModTime(), !isDisabled
}
