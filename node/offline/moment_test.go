package offline

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// A restore to one hour ago cuts the log before the first later entry, which is entry 2. If that entry's time is far in
// the future, its clock was wrong, and the whole log may be older than an hour. The operator is then also offered
// "--before 4", which keeps all three entries.
func TestCutAtAnEntryFromTheFutureIsAmbiguous(t *testing.T) {
	cutWithClockAhead := func(skew time.Duration) (uint64, error) {
		now := time.Now()
		search := crossings{moment: now.Add(-time.Hour)}
		search.add(1, now.Add(-2*time.Hour))
		search.add(2, now.Add(skew))
		search.add(3, now.Add(skew))
		return search.only()
	}

	if index, err := cutWithClockAhead(time.Minute); index != 2 || err != nil {
		t.Errorf("a minute ahead: got %d, %v, want 2", index, err)
	}
	_, err := cutWithClockAhead(24 * time.Hour)
	if !errors.Is(err, ErrAmbiguous) || !strings.Contains(err.Error(), "--before 4") {
		t.Errorf("a day ahead: got %v, want an ambiguity that offers the whole log", err)
	}
}
