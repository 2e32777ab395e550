package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/backup"
	"dems/client"
	"dems/cluster"
	"dems/cmd/demsctl/internal/rotation"
	"dems/cmd/internal/cli"
	"dems/fsm"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
)

// logEnd is a cluster whose log ends at index.
type logEnd struct {
	id    cluster.ID
	index uint64
}

func (l logEnd) BackupLog(_ context.Context, after uint64) (*client.BackupLogView, error) {
	after = min(after, l.index)
	r := logfile.Range{Head: logfile.Head{Cluster: l.id, After: after, Last: after}}
	_, pieces := r.Encode()
	return &client.BackupLogView{File: slices.Concat(pieces...)}, nil
}

func TestLowerBackupStopsSalesOnlyWithProof(t *testing.T) {
	const previousIndex = 50
	machine := fsm.New(dems.DefaultCities())
	_, applying := machine.ApplyConfiguration(previousIndex, time.Now(), []cluster.Member{{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter}})
	var intact bytes.Buffer
	w, beginning := backup.NewWriter(&intact, backup.HeadOf(machine.Snapshot()))
	_, writing := machine.Snapshot().WriteTo(w.State())
	if err := errors.Join(applying, beginning, writing, w.Close()); err != nil {
		t.Fatal(err)
	}

	id := cluster.ID{1}
	for name, test := range map[string]struct {
		named   cluster.ID
		content []byte
		nodes   logEnd
		isProof bool
	}{
		"the nodes lack the previous backup":  {id, intact.Bytes(), logEnd{id, 20}, true},
		"the new backup's node lagged":        {id, intact.Bytes(), logEnd{id, previousIndex}, false},
		"the previous backup is damaged":      {id, intact.Bytes()[:intact.Len()-1], logEnd{id, 20}, false},
		"the cluster was restored":            {id, intact.Bytes(), logEnd{cluster.ID{2}, 20}, false},
		"two restored clusters had no ID yet": {cluster.ID{}, intact.Bytes(), logEnd{cluster.ID{}, 20}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				stamp := filepath.Join(dir, "stamp")
				savedAt := time.Now().Add(-time.Hour)
				r := &rotation.Rotation{Path: filepath.Join(dir, backupjob.FileName(time.Now(), test.named)), IsRolledBack: true}
				err := errors.Join(os.WriteFile(filepath.Join(dir, backupjob.FileName(savedAt, test.named)), test.content, 0o600),
					reportRollback(t.Context(), &cli.Program{Stderr: io.Discard}, test.nodes, r, stamp))

				lost, found := backupjob.Rollback(stamp)
				if err != nil || found != test.isProof || found && (lost.Index != previousIndex || !lost.At.Equal(savedAt)) {
					t.Errorf("got the record %+v and the error %v, want one of the previous backup: %t", lost, err, test.isProof)
				}
			})
		})
	}
}
