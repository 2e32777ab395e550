package offline

import (
	"bufio"
	"context"
	"encoding/json/v2"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// maxLost is how many lost operations describeLoss lists individually. It is high, because the operator has to repeat
// each of them.
const maxLost = 10_000

// rebuildDespiteDamage is like rebuild, but falls back on an older snapshot if the newest is damaged. If damage has
// destroyed entries with an index less than before, the error is an *Obstacle, so that the operator has to leave them
// out explicitly.
func rebuildDespiteDamage(ctx context.Context, dir string, folder *storage.Stopped, before uint64) (*recovery, error) {
	r, err := rebuild(ctx, dir, folder, before)
	for err != nil {
		if ctx.Err() != nil { // an interrupted read looks like a damaged snapshot
			return nil, ctx.Err()
		}
		if err := folder.SkipSnapshot(ctx, err); err != nil {
			return nil, err
		}
		r, err = rebuild(ctx, dir, folder, before)
	}

	if loss := folder.Loss(); loss != nil && loss.IsDamaged && before > loss.First {
		r.close()
		return nil, &Obstacle{Before: loss.First, Cause: loss.Finding, IsDamage: true}
	}
	return r, nil
}

// describeLoss describes the operations in the entries of loss, as lines for the operator. loss may be nil.
//
// It prefers the records in the city logs, which also show seats and outcomes. But the city logs are written with a
// delay, and may lack the last operations. Those are taken from the lost entries that are still readable.
func describeLoss(dir string, loss *storage.Loss) []string {
	if loss == nil {
		return nil
	}

	lines := []string{fmt.Sprintf("entries %d to %d", loss.First, loss.Last)}
	if loss.Last < loss.First {
		lines[0] = fmt.Sprintf("any entries from %d on: no file shows where the log ended", loss.First)
	}

	unlisted := 0
	list := func(index uint64, text string) {
		if len(lines) <= maxLost {
			lines = append(lines, fmt.Sprintf("entry %d: %s", index, text))
		} else {
			unlisted++
		}
	}

	logs, records := filepath.Join(dir, storage.CityLogFolder), make(map[uint64]int)
	readRecords(logs, func(index uint64, record string) {
		if index >= loss.First {
			list(index, record)
			records[index]++
		}
	})
	for _, entry := range loss.Intact {
		var requests []string
		if entry.Type == raft.LogCommand {
			describeEntry(entry, func(_ *raft.Log, kind, details string) { requests = append(requests, kind+details) })
		}
		if len(requests) <= records[entry.Index] {
			continue
		}
		for _, request := range requests {
			list(entry.Index, "outcome unknown, unless it is listed above: "+request)
		}
	}

	if unlisted > 0 {
		lines = append(lines, fmt.Sprintf("%d more operations: see the city logs in %s from seq %d on", unlisted, logs, loss.First))
	}
	return lines
}

// readRecords calls visit with each readable record of the city logs in folder, and the index of its entry.
func readRecords(folder string, visit func(index uint64, record string)) {
	for _, pattern := range []string{"???.log.old", "???.log"} {
		names, _ := fs.Glob(os.DirFS(folder), pattern) // the pattern is valid
		for _, name := range names {
			file, err := os.Open(filepath.Join(folder, name))
			if err != nil {
				continue
			}

			reader := bufio.NewReader(file)
			for line, err := reader.ReadBytes('\n'); err == nil; line, err = reader.ReadBytes('\n') {
				var record struct {
					Seq uint64 `json:"seq"`
				}
				if json.Unmarshal(line, &record) == nil {
					visit(record.Seq, strings.TrimSpace(string(line)))
				}
			}
			_ = file.Close() // only read
		}
	}
}
