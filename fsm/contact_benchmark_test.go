package fsm

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// BenchmarkContacts measures the memory of a contact beyond its name and address, a search without pauses, and how long
// an audit holds the state's lock or runs without a pause. All contacts are accounts, which need the most memory.
func BenchmarkContacts(b *testing.B) {
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}

	for _, count := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			s := maxLevelScenario(b)
			before := heap()
			textBytes := s.storeAccounts(b, count)
			overhead := float64(heap()-before-textBytes) / float64(count)

			for b.Loop() {
				// This matches Zoë Côté <guest4710@example.org>, among others.
				if len(s.contactIDs(cluster.ContactSearch{Text: "cote 4710"})) == 0 {
					b.Fatal("nobody is found")
				}
			}
			b.ReportMetric(overhead, "B/contact")

			began, longest := time.Now(), time.Duration(0)
			snapshot := s.machine.SnapshotWithIndexes()
			b.ReportMetric(time.Since(began).Seconds()*1e3, "locked-ms")
			pause := func() {
				longest = max(longest, time.Since(began))
				began = time.Now()
			}
			snapshot.RecomputePaced(pause)
			if err := snapshot.CheckInvariants(pause); err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(longest.Seconds()*1e3, "audit-step-ms")
		})
	}
}

// storeAccounts stores count contacts without the checks of the harness, and returns the size of their names and addresses.
func (s scenario) storeAccounts(b *testing.B, count int) (textBytes int) {
	names := []string{"Zoë Côté", "Anna Smith", "Пётр Чайковский", "山田 太郎", "Νίκος Παπαδόπουλος"}
	batch := cluster.Batch{Session: testSession}
	for i := range count {
		change := cluster.ContactChange{Name: names[i%len(names)], Email: fmt.Sprint("guest", i, "@example.org"), SignIn: true}
		textBytes += len(change.Name) + len(change.Email)
		batch.Commands = append(batch.Commands, contactCommand(dems.PutContact, fmt.Sprintf("guest-%016x", i), change))

		if len(batch.Commands) == 100 || i == count-1 {
			batch.Number++
			mustApply(b, s.machine, s.machine.index+1, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}))
			batch.Commands = nil
		}
	}
	return textBytes
}
