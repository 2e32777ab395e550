package logfile

import (
	"os"
	"time"
)

// hourLayout is the name of the directory for the files that were written in one hour. Such names sort by time.
const hourLayout = "2006-01-02T15"

// HourOf returns the name of the directory for a file that is written at the time at.
func HourOf(at time.Time) string { return at.UTC().Format(hourLayout) }

// ParseHour returns the beginning of the hour whose directory is called name, and reports whether name has that form.
func ParseHour(name string) (at time.Time, ok bool) {
	at, err := time.Parse(hourLayout, name)
	return at, err == nil
}

// Hours returns the names of the hours' directories in dir, oldest first.
func Hours(dir string) (hours []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if _, ok := ParseHour(entry.Name()); ok && entry.IsDir() {
			hours = append(hours, entry.Name())
		}
	}
	return hours, err
}

// Names returns the files of the archive that are directly in dir, ordered by cluster and first index.
func Names(dir string) (names []Name, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if name, ok := ParseName(entry.Name()); ok {
			names = append(names, name)
		}
	}
	return names, err
}
