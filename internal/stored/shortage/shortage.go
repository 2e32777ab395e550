// Package shortage owns the file through which the backup job tells a front end that disk space for backups is short.
// The front end cannot read the backup directory itself. The file contains one sentence, and is next to the stamp file
// that records the last backup.
package shortage

import (
	"errors"
	"os"
	"strings"
	"unicode"
)

const (
	suffix   = ".short"
	maxBytes = 300
	// unknown is used if the file exists but has no valid sentence, for example because the disk was too full to write
	// it.
	unknown = "The disk has too little room for backups."
)

// Read returns the sentence beside stamp. It is "" if there is no shortage, or if stamp is "".
func Read(stamp string) string {
	if _, err := os.Stat(stamp + suffix); stamp == "" || err != nil {
		return ""
	}

	text, _ := os.ReadFile(stamp + suffix)
	sentence, isWhole := strings.CutSuffix(string(text), "\n")
	if !isWhole || len(sentence) > maxBytes || strings.ContainsFunc(sentence, unicode.IsControl) {
		return unknown
	}
	return sentence
}

// Write stores sentence beside stamp, or removes the file if sentence is "". It does nothing if stamp is "".
//
// It writes in place, because a full disk may have no room for a second file.
func Write(stamp, sentence string) error {
	if stamp == "" || Read(stamp) == sentence {
		return nil
	}

	path := stamp + suffix
	if sentence == "" {
		return os.Remove(path)
	}
	err := os.WriteFile(path, []byte(sentence+"\n"), 0o644)
	return errors.Join(err, os.Chmod(path, 0o644)) // whatever the umask is: the front end is another user
}
