package backupjob

import (
	"errors"
	"os"
	"strings"
	"unicode"
)

const (
	// shortageSuffix names the file that says, in one sentence, that disk space for backups is short.
	shortageSuffix   = ".short"
	maxShortageBytes = 300
	// unknownShortage is used if the file exists but has no valid sentence, for example because the disk was too full to write
	// it.
	unknownShortage = "The disk has too little room for backups."
)

// Shortage returns the sentence beside stamp. It is "" if there is no shortage, or if stamp is "".
func Shortage(stamp string) string {
	if _, err := os.Stat(stamp + shortageSuffix); stamp == "" || err != nil {
		return ""
	}

	text, _ := os.ReadFile(stamp + shortageSuffix)
	sentence, isWhole := strings.CutSuffix(string(text), "\n")
	if !isWhole || len(sentence) > maxShortageBytes || strings.ContainsFunc(sentence, unicode.IsControl) {
		return unknownShortage
	}
	return sentence
}

// SetShortage stores sentence beside stamp, or removes the file if sentence is "". It does nothing if stamp is "".
//
// It writes in place, because a full disk may have no room for a second file.
func SetShortage(stamp, sentence string) error {
	if stamp == "" || Shortage(stamp) == sentence {
		return nil
	}

	path := stamp + shortageSuffix
	if sentence == "" {
		return os.Remove(path)
	}
	err := os.WriteFile(path, []byte(sentence+"\n"), 0o644)
	return errors.Join(err, os.Chmod(path, 0o644)) // whatever the umask is: the front end is another user
}
