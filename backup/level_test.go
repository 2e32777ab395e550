package backup_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/fsm"
)

func TestNewerBackupIsCalledNewer(t *testing.T) {
	c := executedContent(t)
	format := c.bytes(t)
	format[len("DEMSBACK")] = 5
	damaged := bytes.Replace(c.bytes(t), []byte("DEMSSNAP\x02"), []byte("DEMSSNAP\x42"), 1)
	c.state[len("DEMSSNAP")] += byte(cluster.MaxLevel)

	for name, test := range map[string]struct {
		data  []byte
		newer bool
	}{"the format": {format, true}, "the state": {c.bytes(t), true}, "a flipped bit": {damaged, false}} {
		_, _, err := backup.Verify(bytes.NewReader(test.data))
		if err == nil || errors.Is(err, cluster.ErrNewer) != test.newer ||
			strings.Contains(err.Error(), "damaged") == test.newer {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestHeadWithOtherCities concerns level 2, where the state is not read with the cities of the head.
func TestHeadWithOtherCities(t *testing.T) {
	m := fsm.New(dems.DefaultCities())
	raise := cluster.Change{Kind: cluster.Raise, Level: cluster.Level2, Cluster: cluster.ID{1}, Time: time.UnixMilli(1)}
	_, err := m.Apply(1, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: raise}))
	if err != nil {
		t.Fatal(err)
	}
	var state bytes.Buffer
	if _, err := m.Snapshot().WriteTo(&state); err != nil {
		t.Fatal(err)
	}

	c := &content{head: backup.HeadOf(m.Snapshot()), state: state.Bytes()}
	if _, _, err := backup.Verify(bytes.NewReader(c.bytes(t))); err != nil {
		t.Fatal(err)
	}

	c.head.Cities[0].Name = "Elsewhere"
	if _, _, err := backup.Verify(bytes.NewReader(c.bytes(t))); !errors.Is(err, backup.ErrDamaged) {
		t.Errorf("with another name: %v", err)
	}
}
