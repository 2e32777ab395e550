package testcluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
)

// The nodes must load the directories and the backup of OldData, and find all of the history that the state lists.
func TestOldDataOpens(t *testing.T) {
	manager, _ := dems.ParseUserID("TORM0001")
	id, _ := dems.ParseEventID("TORM100530")
	add := dems.Command{Op: dems.AddEvent, By: manager, Event: dems.EventKey{Type: dems.Seminar, ID: id}, Capacity: 7}

	for name, store := range map[string]func(*Cluster, *OldData){
		"log":      func(_ *Cluster, old *OldData) { old.Write() },
		"snapshot": func(_ *Cluster, old *OldData) { old.Compact(); old.Write() },
		"backup":   func(c *Cluster, old *OldData) { c.Restore(old.Backup()) },
	} {
		for _, level := range []cluster.Level{cluster.Level1, cluster.Floor - 1} {
			t.Run(fmt.Sprint(name, " of level ", level), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := New(t, Config{})
					old := c.OldData(cluster.Level1)
					old.Do(add)
					if level > cluster.Level1 {
						old.Change(cluster.Change{Kind: cluster.Raise, Level: level})
					}
					old.Do(add)
					time.Sleep(cluster.SegmentSpan) // from level 2 on, the next command seals a segment
					old.Do(add)
					store(c, old)

					c.StartAll()
					c.OpenSession(anySession)
					time.Sleep(10 * time.Second) // the nodes check their files
					c.WaitEqual()
					for _, id := range c.IDs() {
						log, err := c.ReadCityLog(t.Context(), id, manager.City)
						if status := c.Status(id); err != nil || len(log) == 0 || len(status.Gaps) > 0 {
							t.Errorf("%s has the log %q (%v) and the gaps %q", id, log, err, status.Gaps)
						}
					}
				})
			})
		}
	}
}
