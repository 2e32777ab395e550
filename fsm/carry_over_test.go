package fsm

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// branch returns a scenario that continues from a copy of the state, a second later.
func (s scenario) branch(t *testing.T) scenario {
	h := *s.harness
	h.t = t
	h.machine = restoredFrom(t, s.machine)
	h.now = h.now.Add(time.Second)
	return scenario{&h}
}

// logged applies commands as one entry, and adds that to sequel.
func (s scenario) logged(sequel *Sequel, commands ...dems.Command) {
	s.do(commands...)
	batch := cluster.Batch{Session: testSession, Number: s.batch, Commands: commands}
	sequel.AddEntry(s.index, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}))
}

// amend restores the state with list, and gives the new cluster its ID.
func (s scenario) amend(list CarryOver) {
	s.t.Helper()
	if _, err := s.machine.Amend(list, [16]byte{}); err != nil {
		s.t.Fatal(err)
	}
	s.index = s.machine.Index()
	s.restore()
	s.configure("n1")
	raise := raiseWithMembers(max(s.machine.Level(), cluster.Floor), "n1")
	raise.Cluster = cluster.ID{2}
	raise.Secret = [16]byte{2}
	s.mustChange(raise)
}

func (s scenario) erasedBy(list CarryOver) (names []string) {
	for _, c := range s.machine.contactsAt(list.Contacts) {
		names = append(names, c.id().Name)
	}
	return names
}

func TestMissedErasures(t *testing.T) {
	stale := cluster.ContactChange{If: dems.Precondition{Revision: 1}}
	prune := cluster.ContactChange{Before: dems.Date{Year: 99, Month: 1, Day: 1}}

	for name, test := range map[string]struct {
		// later changes what follows a backup with Ann and Bob. It may add entries to sequel.
		later        func(s scenario, sequel *Sequel)
		isRolledBack bool // later begins before the backup, when only Ann was stored
		want         []string
	}{
		"in a state whose log is gone": {
			later: func(s scenario, _ *Sequel) { s.ok(erasure("bob"), putName("cat", "Cat"), erasure("cat")) },
			want:  []string{"bob"},
		},
		"and stored again under the same ID": {
			later: func(s scenario, sequel *Sequel) { s.logged(sequel, erasure("ann"), putName("ann", "Another Ann")) },
			want:  []string{"ann"},
		},
		"only corrected": {
			later: func(s scenario, _ *Sequel) {
				s.ok(putName("cat", "Cat"), erasure("cat"),
					contactCommand(dems.PutContact, "ann", cluster.ContactChange{Name: "Anne", Email: "anne@example.org"}))
			},
		},
		"pruned, and rejected": {
			later: func(s scenario, sequel *Sequel) {
				s.logged(sequel, contactCommand(dems.EraseContact, "ann", stale), contactCommand(dems.EraseContact, "bob", prune))
			},
			want: []string{"bob"},
		},
		"in a cluster that was restored from the backup": {
			later: func(s scenario, sequel *Sequel) {
				sequel.Origin = s.index
				s.amend(CarryOver{})
				s.ok(erasure("bob"))
			},
			want: []string{"bob"},
		},
		"a rolled-back cluster has never had Bob": {
			isRolledBack: true,
			later: func(s scenario, sequel *Sequel) {
				s.logged(sequel, erasure("ann"))
				for range 5 { // until its index is above that of the backup
					s.ok(s.event("talk", 9, dems.Details{}))
				}
			},
			want: []string{"ann"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := maxLevelScenario(t)
			s.ok(putAccount("ann", "ann@example.org"), s.event("pan", 9, dems.Details{}))
			later := s.branch(t)
			s.ok(putName("bob", "Bob"), s.seats(dems.BookEvent, "dan", "pan*1"))
			if !test.isRolledBack {
				later = s.branch(t)
			}

			var sequel Sequel
			test.later(later, &sequel)
			sequel.SetState(later.machine)
			if got := s.erasedBy(s.machine.Missed(&sequel)); !slices.Equal(got, test.want) {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}

// The operator has restored a backup without Bob, and has kept Ann with --no-carry-over.
func TestMissedBeforeAnEarlierRestore(t *testing.T) {
	s := maxLevelScenario(t)
	s.ok(putName("ann", "Ann"), s.event("pan", 9, dems.Details{}))
	tooOld := s.branch(t)
	s.ok(putName("bob", "Bob"), putName("cat", "Cat"))

	var earlier, current Sequel
	original := s.branch(t)
	original.ok(erasure("ann"), erasure("bob"))
	original.revoke("TORM:tom", upToNow)
	earlier.SetState(original.machine)
	tooOld.amend(CarryOver{})
	current.SetState(tooOld.machine)

	got := s.machine.MissedBefore(&current, &earlier)
	if !slices.Equal(s.erasedBy(got), []string{"bob"}) || len(got.Revocations) != 0 {
		t.Errorf("got the erasures %v and the revocations %v, want only Bob's erasure", s.erasedBy(got), got.Revocations)
	}

	var unreadable, undone Sequel
	undone.SetState(s.machine)
	if got := s.machine.MissedBefore(&unreadable, &earlier); !got.IsEmpty() {
		t.Errorf("with unreadable current data: got %+v, want nothing", got)
	}
	if got := s.machine.MissedBefore(&current, &undone, &earlier); !got.IsEmpty() {
		t.Errorf("after the erasures were undone in between: got %+v, want nothing", got)
	}
}

// A new server has the same customer IDs for other people. Its revocations count, because they concern its own keys.
func TestUnrelatedClusterErasesNobody(t *testing.T) {
	s := maxLevelScenario(t)
	s.ok(putName("ann", "Ann"), putName("bob", "Bob"), s.event("pan", 9, dems.Details{}))

	h := newHarness(t)
	h.now = s.now.Add(time.Hour)
	h.configure("n1")
	raise := raiseWithMembers(cluster.MaxLevel, "n1")
	raise.Cluster = cluster.ID{9}
	h.mustChange(raise)
	other, sequel := scenario{h}, Sequel{}
	other.ok(other.event("pan", 9, dems.Details{}), putName("cat", "Cat"), putName("ann", "A trial"))
	other.logged(&sequel, erasure("ann"))
	other.revoke("TORM:tom", upToNow)
	sequel.SetState(other.machine)

	if got := s.machine.Missed(&sequel); len(got.Contacts) != 0 || len(got.Revocations) != 1 {
		t.Errorf("got %+v, want only the revocation", got)
	}
}

func TestAmendErasesAndRevokes(t *testing.T) {
	for level, wantsOffer := range map[cluster.Level]bool{cluster.Level10: false, cluster.Level11: true} {
		s := waitingScenario(t, level, dems.Details{})
		s.offerSeat()
		s.amend(CarryOver{
			Revocations: []cluster.Revocation{{Subject: "node/n3", Before: s.now}, {Subject: "TORC:ann", Before: s.now}},
			Contacts:    []uint64{s.contactOf("ann").Revision},
		})

		s.wantText(s.revoked(), "TORC:ann 0, node/n3 0, ")
		s.wantText(s.contactIDs(cluster.ContactSearch{Text: "example"}), "[bob]")
		if hasOffer := !s.offerTo("bob").IsZero(); hasOffer != wantsOffer {
			t.Errorf("level %d: Bob has Ann's offer: %t", level, hasOffer)
		}
	}
}

func TestRestoreSkipsTicketNumbersAtEveryLevel(t *testing.T) {
	for level := cluster.Level1; level <= cluster.MaxLevel; level++ {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			s := scenario{newHarness(t)}
			s.configure("n1")
			if level > cluster.Level1 {
				raise := raiseWithMembers(level, "n1")
				raise.Secret = [16]byte{1}
				s.mustChange(raise)
			}
			s.want(dems.OK, add("TORM0001", "seminar", "TORM100531", 3))
			s.want(dems.OK, book("TORC0001", "seminar", "TORM100531"))

			s.amend(CarryOver{})
			if skipped := s.machine.lastBooking - 1; skipped < minSkippedNumbers || skipped > maxSkippedNumbers {
				t.Errorf("%d numbers are skipped", skipped)
			}
		})
	}
}
