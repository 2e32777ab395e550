package election

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// flippingLog stores a copy of each entry, as a disk does, and then flips a bit of the original if it has the type kind.
type flippingLog struct {
	Log
	kind   raft.LogType
	stored chan []byte // receives the intact data of the entry
}

func (l flippingLog) StoreLogs(entries []*raft.Log) error {
	for _, entry := range entries {
		onDisk := *entry
		onDisk.Data = bytes.Clone(entry.Data)
		if err := l.Log.StoreLogs([]*raft.Log{&onDisk}); err != nil {
			return err
		}
		if entry.Type == l.kind {
			entry.Data[len(entry.Data)-1] ^= 1
			l.stored <- onDisk.Data
		}
	}
	return nil
}

func TestDamagedEntryIsReadFromDisk(t *testing.T) {
	command := cluster.Entry{Kind: cluster.RestoreEntry, Backup: cluster.BackupID{Index: 1}}
	for kind, appendEntry := range map[raft.LogType]func(*raft.Raft){
		raft.LogCommand:       func(r *raft.Raft) { r.Apply(cluster.AppendEntry(nil, &command), 0) },
		raft.LogConfiguration: func(r *raft.Raft) { r.AddNonvoter("n4", "n4", 0, 0) },
	} {
		t.Run(kind.String(), func(t *testing.T) {
			correction{file: "fix_damaged_cache.go", without: "sent intact: false", with: "sent intact: true"}.test(t,
				func(t *testing.T, b *bench) string {
					log := flippingLog{Log: b.disk, kind: kind, stored: make(chan []byte, 1)}
					b.log = log
					if b.build == library {
						cache, err := raft.NewLogCache(logCacheEntries, log)
						b.must(err)
						b.log = struct {
							raft.LogStore
							raft.StableStore
						}{cache, log}
					}
					n2, _ := b.lead()

					sent := make(chan []byte, 100)
					n2.intercept(func(request any) error {
						for _, entry := range entriesIn(request) {
							sent <- entry.Data
						}
						return nil
					})
					appendEntry(b.raft)
					time.Sleep(b.settings.HeartbeatTimeout)
					return fmt.Sprint("sent intact: ", bytes.Equal(<-sent, <-log.stored))
				})
		})
	}
}

func TestCacheReturnsNoDamagedHeader(t *testing.T) {
	data := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RestoreEntry, Backup: cluster.BackupID{Index: 1}})
	want := raft.Log{Index: 7, Term: 3, Type: raft.LogCommand, Data: data, AppendedAt: time.Unix(1000, 0)}

	for field, damage := range map[string]func(*raft.Log){
		"index":  func(entry *raft.Log) { entry.Index ^= 1 },
		"term":   func(entry *raft.Log) { entry.Term ^= 1 },
		"type":   func(entry *raft.Log) { entry.Type ^= 1 },
		"time":   func(entry *raft.Log) { entry.AppendedAt = time.Unix(1001, 0) },
		"length": func(entry *raft.Log) { entry.Data = nil },
	} {
		disk := raft.NewInmemStore()
		cache, err := newCheckedCache(disk, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		cached, stored := want, want // this store keeps the pointer, so it needs its own copy
		if err := errors.Join(cache.StoreLog(&cached), disk.StoreLog(&stored)); err != nil {
			t.Fatal(err)
		}

		damage(&cached)
		var got raft.Log
		if err := cache.GetLog(want.Index, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("with a damaged %s: %+v, %v; want %+v", field, got, err, want)
		}
	}
}
