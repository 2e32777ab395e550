package offline

import (
	"bufio"
	"context"
	"fmt"
	"io"

	"dems"
	"dems/fsm"
	"dems/internal/stored/legacy"
	"dems/node/election"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// recoverLegacy is Recover for a data directory in the legacy format, which DEMS wrote before it had version numbers
// (commit 0efb4f2; see package legacy). It converts the state to feature level 1.
func recoverLegacy(ctx context.Context, dir string, to io.Writer) (Recovered, error) {
	folder, err := storage.OpenLegacy(ctx, dir)
	if err != nil {
		return Recovered{}, err
	}
	defer folder.Close() // only read

	r := legacyRecovery{state: fsm.NewLegacy(folder.Cities), cities: folder.Cities}
	if err := folder.ReadSnapshot(r.restore); err != nil {
		return Recovered{}, err
	}
	for _, log := range r.state.Logs() {
		file, err := openFilteredFile(ctx, cityLogPath(dir, log.City), log, legacy.OrderedRecords)
		if err != nil {
			return Recovered{}, err
		}
		defer file.close()
		r.logs = append(r.logs, file)
	}
	if err := folder.ReadEntries(ctx, r.apply); err != nil {
		return Recovered{}, err
	}

	note := fmt.Sprintf("DEMS %s wrote this directory; the backup is converted to level 1, and the lines of reads in "+
		"city logs are neither copied nor counted", legacy.Version)
	converted := recovery{logs: r.logs}
	return converted.finish(ctx, r.state.Finish(), append([]string{note}, folder.Notes...), to)
}

// legacyRecovery holds a state in the legacy format and its city logs, while they are rebuilt from a data directory.
type legacyRecovery struct {
	state  *fsm.Legacy
	cities dems.Cities
	logs   []*recordFile // in the order of the cities
}

func (r *legacyRecovery) restore(snapshot io.Reader) (index uint64, err error) {
	id, err := r.state.Restore(bufio.NewReader(snapshot))
	return id.Index, err
}

func (r *legacyRecovery) apply(entry *raft.Log) (err error) {
	var records []fsm.Record
	switch entry.Type {
	case raft.LogCommand:
		records, err = r.state.Apply(entry.Index, entry.Data)
	case raft.LogConfiguration:
		err = r.state.ApplyConfiguration(entry.Index, election.Members(raft.DecodeConfiguration(entry.Data)))
	}

	for _, record := range records {
		r.logs[r.cities.Index(record.City)].add(record.Line)
	}
	return err
}
