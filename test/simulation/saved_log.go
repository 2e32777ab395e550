package simulation

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"dems/cluster"
	"dems/frontend"
	"dems/internal/stored/backupjob"
	"dems/internal/wait"
)

// In some runs, the servers have the files of a continuous backup, with which nodes and front ends compare the cluster. No
// saved entry is ever lost, so none of the faults may stop sales.

const (
	savePeriod = 500 * time.Millisecond
	// stampedServers is the number of servers that have a continuous backup. Those that join later have none.
	stampedServers = 5
)

// savedLog acts as the continuous backup of all servers.
type savedLog struct {
	core    *frontend.Core
	stamps  []string
	history *history
	after   uint64 // the index of the last entry that was read
}

// newSavedLog returns nil if the servers have no backups in this run. On some servers, it leaves a record of a rollback
// that is no proof.
func (s *simulation) newSavedLog() *savedLog {
	if s.Stamps == "" {
		return nil
	}

	l := &savedLog{core: s.frontEnds[0], history: s.history}
	for number := range stampedServers {
		l.stamps = append(l.stamps, s.BackupStamp(frontEndName(number)))
	}
	other := backupjob.Saved{Cluster: cluster.ID([]byte("another cluster.")), Index: 1 << 40, At: time.Now()}
	if err := backupjob.NoteRollback(l.stamps[0], other); err != nil {
		s.history.fail("the record of another cluster cannot be written: %v", err)
	}
	return l
}

// follow saves regularly, until stop is called.
func (l *savedLog) follow(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for l != nil && wait.For(ctx, savePeriod) {
			l.save(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// save reads the next entries, and records the last of them on every server. A read may fail during a fault.
func (l *savedLog) save(ctx context.Context) {
	read, err := l.core.ReadLog(ctx, l.after)
	switch {
	case err != nil:
		return
	case read.After < l.after:
		l.history.fail("the log ends at %d, although a majority has confirmed entry %d", read.After, l.after)
		return
	}

	l.after = read.Last
	if read.IsEmpty() {
		return
	}
	last := read.LastEntry()
	newest := backupjob.Saved{Cluster: read.Cluster, Index: last.Index, Hash: last.Hash(), At: last.AppendedAt}
	for _, stamp := range l.stamps {
		if err := backupjob.SetSaved(stamp, newest); err != nil {
			l.history.fail("the newest entry cannot be recorded: %v", err)
		}
	}
}

// saveNewest saves up to the end of the log of an idle cluster, even if the nodes have compacted earlier entries.
func (l *savedLog) saveNewest(ctx context.Context) {
	if l != nil {
		l.after = 0
		l.save(ctx)
	}
}

// checkNoStop returns an error if a server has stopped sales, or the expiry of holds, because of a rollback.
func checkNoStop(trace string) error {
	for line := range strings.Lines(trace) {
		if strings.Contains(line, "because the cluster was rolled back") {
			return fmt.Errorf("no saved entry was lost, but: %s", line)
		}
	}
	return nil
}
