package storage

import (
	"encoding/json/v2"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dems/cluster"
	"dems/internal/stored/durable"
	"dems/node/internal/seal"
)

// countdownFile is a file of its own, because the previous release must be able to read all the others. That release
// ignores it, and Empty leaves it in place.
const countdownFile = "countdown.json"

// Countdown is the content of countdown.json: how long the node has waited for the automatic raise of the feature level.
type Countdown struct {
	Cluster    cluster.ID    `json:"cluster"`
	Level      cluster.Level `json:"level"`      // after the raise
	Seconds    int64         `json:"seconds"`    // that the node has waited
	At         time.Time     `json:"at"`         // the confirmed time up to which Seconds was counted
	Registered time.Time     `json:"registered"` // the time in the last registration that the node has proposed
}

// Countdown returns the content of countdown.json. It returns the zero value if the file is missing or unreadable, which
// only postpones the raise.
func (f *Folder) Countdown() (countdown Countdown) {
	data, _ := readFile(f.marking.dir, countdownFile)
	if data == nil || seal.Check(data) != nil || json.Unmarshal(data, &countdown) != nil {
		return Countdown{}
	}
	return countdown
}

// KeepCountdown writes countdown.json, or deletes it if the node has not waited at all. It also deletes the file if the
// write fails, because an outdated count could be too high. Calls must not overlap.
func (f *Folder) KeepCountdown(countdown Countdown) error {
	dir := f.marking.dir
	_, err := f.marking.unlessDeleted(func() (err error) {
		if countdown.Seconds > 0 {
			if err = replaceFile(dir, countdownFile, seal.Add(encodeJSON(countdown))); err == nil {
				return nil
			}
		}
		removal := os.Remove(filepath.Join(dir, countdownFile))
		if errors.Is(removal, fs.ErrNotExist) {
			return err
		}
		return errors.Join(err, removal, durable.SyncFolder(dir))
	})
	return err
}
