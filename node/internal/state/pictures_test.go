package state

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// noOthers is passed to Picture in place of the index at which other nodes have answered.
const noOthers = 0

// TestPictures applies entries to two nodes, of which one is late, and to one that has installed a snapshot. It checks
// which state each of them shows. A node takes a picture at the first entry of each PicturePeriod, by the leader's
// clock. It shows its current state instead if it has been idle for a period, or if other nodes have answered at its
// current index.
func TestPictures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		newNode := func() *State { return &State{machine: fsm.New(dems.DefaultCities())} }
		prompt, late := newNode(), newNode()
		apply := func(s *State, index uint64, appended time.Duration) {
			t.Helper()
			entry := &raft.Log{Index: index, AppendedAt: start.Add(appended)}
			if _, err := s.machine.ApplyConfiguration(index, entry.AppendedAt, []cluster.Member{{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter}}); err != nil {
				t.Fatal(err)
			}
			s.pictures.follow(entry, s.machine)
		}
		expectIndex := func(what string, picture *fsm.Picture, want uint64) {
			t.Helper()
			if got := picture.Index(); got != want {
				t.Errorf("%s shows the events at %d, want %d", what, got, want)
			}
		}
		for index := range uint64(10) { // ten entries in the first period
			apply(prompt, index+1, time.Duration(index))
			apply(late, index+1, time.Duration(index))
		}
		expectIndex("a busy node", prompt.Picture(noOthers), 1)
		apply(prompt, 11, PicturePeriod)
		expectIndex("a node with the next period's first entry", prompt.Picture(noOthers), 11)
		expectIndex("a node without it", late.Picture(noOthers), 1)
		apply(late, 11, PicturePeriod)
		expectIndex("a node that has caught up", late.Picture(11), 11)
		apply(prompt, 12, PicturePeriod+1)
		apply(late, 12, PicturePeriod+1)
		expectIndex("a busy node", late.Picture(noOthers), 11)

		time.Sleep(PicturePeriod)
		expectIndex("an idle node", prompt.Picture(noOthers), 12)
		apply(late, 13, PicturePeriod+2)
		expectIndex("a node that has just become idle", late.Picture(noOthers), 11)
		expectIndex("a node that learns that others are idle", late.Picture(13), 13)

		restored := newNode()
		apply(restored, 40, 3*PicturePeriod)
		restored.pictures = pictures{} // as installing a snapshot does
		expectIndex("a restored node", restored.Picture(noOthers), 40)
	})
}

// TestPicturesOfALeaderWithoutTime applies entries from a leader whose clock stands still. The times of the commands
// must be enough to trigger new pictures.
func TestPicturesOfALeaderWithoutTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &State{machine: fsm.New(dems.DefaultCities())}
		apply := func(index, wantShown uint64, data []byte) {
			t.Helper()
			if _, err := s.machine.Apply(index, data); err != nil {
				t.Fatal(err)
			}
			s.pictures.follow(&raft.Log{Index: index}, s.machine)
			if got := s.Picture(noOthers).Index(); got != wantShown {
				t.Errorf("after %d the events at %d are shown, want %d", index, got, wantShown)
			}
		}
		registration := cluster.Registration{ID: "fe1", Session: 7, Time: time.UnixMilli(1)}
		apply(1, 1, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: registration}))
		batch := func(number uint64, at time.Duration) []byte {
			user := dems.UserID{City: dems.City{'M', 'T', 'L'}, Role: dems.Customer, Number: 1}
			command := dems.Command{Op: dems.GetBookingSchedule, Time: time.UnixMilli(1).Add(at), By: user, Customer: user}
			return cluster.AppendEntry(nil, &cluster.Entry{
				Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: 7, Number: number, Commands: []dems.Command{command}},
			})
		}
		apply(2, 1, batch(1, 0))
		apply(3, 3, batch(2, PicturePeriod)) // the first of a new period
		apply(4, 3, batch(3, PicturePeriod))
	})
}
