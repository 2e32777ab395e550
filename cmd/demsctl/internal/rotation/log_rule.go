package rotation

import (
	"slices"
	"time"

	"dems/internal/stored/logfile"
)

const (
	// recoverable is how far back any moment can be recovered.
	recoverable = 48 * time.Hour
	// keptLog is how long log files are kept. Recovery replays them from an earlier backup, and only one older backup
	// per day is kept, so the log must reach back at least a day further than recoverable.
	keptLog = recoverable + 26*time.Hour
	// longestPause is the most that files age while no new one is written. A clock that jumps ahead looks like a long
	// pause, and would otherwise make the whole log old at once.
	longestPause = 24 * time.Hour
)

// logRule says which log files of one cluster have expired. Times decide only how much is kept. Indexes decide whether
// a backup covers a file, so a wrong clock cannot cost a sale.
type logRule struct {
	firstHour, lastHour string // these hours and those between them are kept whole
	covered             uint64 // a sound backup has every entry up to this index
}

// newLogRule returns the rule for a log with files in hours. backups are the cluster's sound ones, oldest first, and
// there must be at least one. later has those of its descendants, which show that time has passed since it ended.
func newLogRule(backups, later []*file, hours []string, now time.Time) logRule {
	var written []time.Time
	for _, hour := range hours {
		at, _ := logfile.ParseHour(hour)
		written = append(written, at)
	}
	for _, f := range slices.Concat(backups, later) {
		written = append(written, f.at)
	}
	slices.SortFunc(written, time.Time.Compare)

	keepFrom := countBack(now, keptLog, written)
	// If backups have been failing, recovery has to start from an even older one.
	if base := newestBefore(backups, countBack(now, recoverable, written)); base != nil && base.at.Before(keepFrom) {
		keepFrom = base.at
	}

	// After a rollback or a wrong clock, a later backup can have a lower index. It needs its log too.
	covered := backups[len(backups)-1].index()
	for _, f := range slices.Backward(backups) {
		covered = min(covered, f.index())
		if !f.at.After(keepFrom) {
			break
		}
	}
	return logRule{firstHour: logfile.HourOf(keepFrom), lastHour: logfile.HourOf(now.Add(time.Hour)), covered: covered}
}

// keepsWhole reports whether hour is recent. One in the future comes from a wrong clock, and says nothing about age.
func (r logRule) keepsWhole(hour string) bool { return r.firstHour <= hour && hour <= r.lastHour }

// countBack returns the time that is age before now. A pause between two times of written, which is sorted, counts as
// at most longestPause.
func countBack(now time.Time, age time.Duration, written []time.Time) time.Time {
	reached := now
	for _, at := range slices.Backward(written) {
		if at.After(now) {
			continue
		}
		step := min(reached.Sub(at), longestPause)
		if step >= age {
			break
		}
		age -= step
		reached = at
	}
	return reached.Add(-age)
}

func newestBefore(files []*file, moment time.Time) *file {
	for _, f := range slices.Backward(files) {
		if f.at.Before(moment) {
			return f
		}
	}
	return nil
}
