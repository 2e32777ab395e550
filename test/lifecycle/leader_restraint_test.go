package lifecycle

import (
	"context"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/test/faultnet"
)

func TestNodesThatShareABugPauseBetweenElections(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		elections := f.countElections()
		for _, id := range f.IDs() {
			f.bugs.Store(id, onlyForBookings(drops))
		}
		customer := dems.UserID{City: event.ID.City, Role: dems.Customer, Number: 1}

		// The elections come at once, and after a pause of one minute. The next pause is longer.
		began := time.Now()
		for _, step := range []struct {
			until time.Duration
			want  int
		}{{55 * time.Second, 1}, {70 * time.Second, 2}, {130 * time.Second, 2}} {
			for time.Since(began) < step.until {
				if _, err := ask(f.core, dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event}); err == nil {
					f.t.Fatal("a booking succeeded despite the bug")
				}
			}
			if got := elections(); got != step.want {
				f.t.Fatalf("%d elections after %v, want %d", got, step.until, step.want)
			}
		}

		for _, n := range f.core.Status(f.t.Context()).Nodes {
			if n.Problems.Has(cluster.CannotLead) {
				f.t.Errorf("%s is blamed for a bug that all nodes share: %v", n.ID, n.Problems)
			}
		}
	})
}

func TestSlownessOfAllNodesCausesAtMostOneElection(t *testing.T) {
	for name, test := range map[string]struct {
		slowDown func(f *faultyLeaders)
		want     int
	}{
		"distant nodes": {func(f *faultyLeaders) { f.Network.SetAll(faultnet.Link{Delay: 100 * time.Millisecond}) }, 0},
		"slow disks":    {func(f *faultyLeaders) { f.diskDelay.Store(int64(300 * time.Millisecond)) }, 0},
		"overloaded leaders": {func(f *faultyLeaders) {
			for _, id := range f.IDs() {
				f.bugs.Store(id, delays(1500*time.Millisecond))
			}
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
				test.slowDown(f)
				time.Sleep(3 * time.Second) // until the probes have measured the distance, which would look like a dead leader
				elections := f.countElections()
				f.bookFor(75 * time.Second) // longer than the first pause

				if got := elections(); got != test.want {
					f.t.Errorf("%d elections, want %d", got, test.want)
				}
				f.diskDelay.Store(0)
				f.bugs.Clear()
				time.Sleep(2 * time.Second) // until the delayed calls have returned
			})
		})
	}
}

func TestMinorityCannotDeposeTheLeader(t *testing.T) {
	runWithFaultyLeaders(t, 5, func(f *faultyLeaders) {
		elections := f.countElections()
		var followers []cluster.NodeID
		for _, id := range f.IDs() {
			if id != f.WaitLeader() {
				followers = append(followers, id)
			}
		}

		// One follower really complains, because an operator has asked only it, and another one lies.
		f.liars.Store(followers[0], true)
		f.demandFrom(followers[1])
		for _, id := range followers[:2] {
			if report, err := f.Replica(id).Consult(f.t.Context(), cluster.Complaint{}); report.Complaint.Charge == cluster.NoCharge {
				f.t.Fatalf("%s does not complain: %v", id, err)
			}
		}
		f.bookFor(3 * time.Second)
		if got := elections(); got != 0 {
			f.t.Fatalf("%d elections after the complaints of two of five nodes", got)
		}

		for _, id := range followers[1:] {
			f.demandFrom(id)
		}
		f.bookFor(3 * time.Second)
		if got := elections(); got == 0 {
			f.t.Error("no election after the complaints of three of five nodes")
		}
	})
}

func TestLyingFrontEndCannotDeposeTheLeader(t *testing.T) {
	runWithFaultyLeaders(t, 3, func(f *faultyLeaders) {
		const session = 7
		f.OpenSession(session)
		elections := f.countElections()
		_, first, second := f.roles()

		batch := func(session, number uint64, at time.Time) []byte {
			read := dems.Command{Op: dems.GetEvent, By: manager, Event: event, Time: at}
			return cluster.AppendEntry(nil, &cluster.Entry{
				Kind: cluster.BatchEntry, Batch: cluster.Batch{Session: session, Number: number, Commands: []dems.Command{read}},
			})
		}
		now := time.Now()
		registration := cluster.Registration{ID: "fe2", Session: 9, Time: now}
		revocation := cluster.Revocation{Subject: "node/n1", Before: now}

		for name, test := range map[string]struct {
			entry   []byte
			isValid bool
		}{
			"a batch that the leader never got": {batch(session, 100, now), true},
			"a batch that is too old":           {batch(session, 1, now), true},
			"an unknown session":                {batch(session+2, 1, now), true},
			"garbage":                           {[]byte("garbage"), false},
			"session 0":                         {batch(0, 1, now), false},
			"a time at the leader's limit":      {batch(session, 101, now.Add(5*time.Minute)), false},
			"a stamp":                           {cluster.Stamp(batch(session, 102, now), cluster.Time{AtLeast: now, AtMost: now}), false},
			"a salt":                            {cluster.Salt(batch(session, 103, now), 1), false},
			"another front end's registration": {
				cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry, Registration: registration}), false,
			},
			"a revocation": {cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RevocationEntry, Revocation: revocation}), false},
		} {
			for _, follower := range []cluster.NodeID{first, second} {
				ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
				err := f.Replica(follower).TimeWrite(ctx, test.entry)
				cancel()
				if isRejected := cluster.KindOf(err) == cluster.BadRequest; test.isValid && err != nil || !test.isValid && !isRejected {
					f.t.Errorf("%s on %s: %v; want it executed if it is valid (%t), or else rejected", name, follower, err, test.isValid)
				}
			}
		}

		time.Sleep(resumeLimit)
		if got := elections(); got != 0 {
			f.t.Errorf("%d elections, want none", got)
		}
	})
}
