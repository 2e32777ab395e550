package simulation

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/test/faultnet"
	"dems/test/testscale"
)

// lastingTime is how long a fault lasts, so that the alarm is due.
const lastingTime = alarmDeadline + 15*time.Second

// expectation is what a lasting fault has to lead to, besides what every witness checks (see witness_test.go).
type expectation int

const (
	anything   expectation = iota
	outage                 // all writes to fe1 fail, and it raises the alarm
	everywhere             // the same, and fe2 also raises it, although its own writes succeed
	degraded               // writes succeed, but the alarm is raised
	noAlarm
)

// alarmRun is a cluster whose alarm is watched.
type alarmRun struct {
	*simulation
	t         *testing.T
	witnesses []*witness
}

// lastingFault is a fault that lasts for minutes, unlike the random faults of TestSeeds, which last for seconds.
type lastingFault struct {
	want   expectation
	length time.Duration     // default: lastingTime
	nodes  int               // default: 3
	begin  func(r *alarmRun) // called once; may be nil
	repeat func(r *alarmRun) // called again and again while the fault lasts; may be nil
}

var lastingFaults = map[string]lastingFault{
	"most nodes are killed": {want: outage, begin: func(r *alarmRun) { r.kill("n1"); r.kill("n2") }},
	"the only node is killed": {
		want: outage, nodes: 1, length: lastingTime + rebootAllowance, begin: func(r *alarmRun) { r.kill("n1") },
	},
	"the nodes do not reach each other": {want: outage, begin: (*alarmRun).cutBetweenNodes},
	"only a liar names a leader": {want: outage, begin: func(r *alarmRun) {
		r.lie("n1", r.random) // n1 also claims to be the leader
		r.cutBetweenNodes()
	}},
	"a front end is cut off one way": {want: outage, begin: func(r *alarmRun) {
		const oneWay = true
		r.cut([]string{"fe1:7000"}, oneWay)
	}},
	"most packets are lost":   {want: outage, begin: func(r *alarmRun) { r.slow(faultnet.Link{Loss: 0.9}) }},
	"all disks are very slow": {want: outage, begin: func(r *alarmRun) { r.disks.set(5 * time.Second) }},
	"all state machines hang": {want: outage, begin: func(r *alarmRun) {
		for _, id := range r.IDs() {
			const times = 1000 // again after every restart
			r.hangs.set(id, lastingTime, times)
		}
	}},
	"most nodes are wrong": {repeat: func(r *alarmRun) {
		for _, id := range r.running()[1:] {
			r.inject(r.t.Context(), id, cluster.Fault{Kind: cluster.WrongResults})
		}
	}},
	"every write hits a bug": {want: outage, begin: func(r *alarmRun) {
		for _, w := range r.witnesses {
			w.hitsBugs.Store(true)
		}
	}},
	"a front end's clock is ahead": {want: everywhere, begin: func(r *alarmRun) { r.witnesses[0].skew.Store(int64(time.Hour)) }},
	"the leader's clock is behind, and cannot be outvoted": {want: outage, begin: func(r *alarmRun) {
		leader := r.WaitLeader()
		r.kill(r.besides([]cluster.NodeID{leader})[0])
		time.Sleep(clockMemory) // the leader forgets the dead node's clock
		r.wrongClock.Store(&wrongClock{leader, -time.Hour})
	}},

	// Restarts are tolerated for five minutes, so these two have to last longer.
	"a node crashes in a loop": {want: degraded, length: 8 * time.Minute, repeat: func(r *alarmRun) {
		r.kill("n1")
		time.Sleep(40 * time.Second)
		r.start("n1")
		time.Sleep(10 * time.Second)
	}},
	"a node is back at once after each crash": {want: degraded, length: 7 * time.Minute, repeat: func(r *alarmRun) {
		r.kill("n1")
		r.start("n1")
		time.Sleep(15 * time.Second)
	}},

	"one clock is wrong": {want: noAlarm, begin: func(r *alarmRun) { r.wrongClock.Store(&wrongClock{r.WaitLeader(), -time.Hour}) }},
	"the leader is killed ten times": {want: noAlarm, length: 100 * time.Second, repeat: func(r *alarmRun) {
		leader := r.WaitLeader()
		r.kill(leader)
		time.Sleep(3 * time.Second)
		r.start(leader)
		time.Sleep(6 * time.Second)
	}},
	"a wrong node is replaced": {want: noAlarm, begin: func(r *alarmRun) {
		r.inject(r.t.Context(), r.WaitLeader(), cluster.Fault{Kind: cluster.WrongState})
	}},
	"a rush": {want: noAlarm, length: testscale.Of(lastingTime, 4*time.Minute), repeat: (*alarmRun).rush},
}

func (r *alarmRun) cutBetweenNodes() {
	for _, from := range r.IDs() {
		for _, to := range r.besides([]cluster.NodeID{from}) {
			r.Network.SetLink(r.Address(from), r.Address(to), faultnet.Link{Cut: true})
		}
	}
}

// rush sends a wave of writes that the nodes cannot serve before those clients give up.
func (r *alarmRun) rush() {
	r.disks.set(300 * time.Millisecond) // per sync; two syncs on the leader and two on a follower exceed the timeout below
	var failed atomic.Int32
	var writing sync.WaitGroup
	for range 10 {
		r.probes++
		number := 1000 + r.probes // above the numbers of the witness's own writes
		writing.Go(func() {
			if r.witnesses[0].write(r.t.Context(), number, time.Second) != nil {
				failed.Add(1)
			}
		})
	}
	writing.Wait()
	if failed.Load() == 0 {
		r.t.Error("no write of the rush has failed")
	}
}

// TestAlarm checks the alarm against what clients see. It lets each kind of fault last, and also the faults with which
// some seeds end.
//
// Meanwhile, a client writes to each front end. Once all writes to a front end have failed for alarmDeadline, its
// /healthz/all must return 503. The alarm must clear within clearDeadline after the cluster recovers. Elections, a
// replacement or a burst of traffic must not raise it.
func TestAlarm(t *testing.T) {
	var outages, cleared atomic.Int32
	run := func(t *testing.T, name string, options Options, fault lastingFault) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				sawOutage, sawCleared := playLasting(t, options, fault)
				outages.Add(int32(sawOutage))
				cleared.Add(int32(sawCleared))
			})
		})
	}

	t.Run("faults", func(t *testing.T) {
		for name, fault := range lastingFaults {
			run(t, name, Options{Seed: plainSeed, Nodes: cmp.Or(fault.nodes, 3)}, fault)
		}
		for seed := range max(1, *seeds/10) { // fewer than in TestSeeds, because these runs are long
			run(t, fmt.Sprint("seed ", seed), Options{Seed: uint64(seed)}, lastingFault{})
		}
	})

	t.Logf("%d front ends have raised the alarm in an outage, and %d have cleared it", outages.Load(), cleared.Load())
	if outages.Load() == 0 || cleared.Load() == 0 {
		t.Error("one of these has never happened")
	}
}

// playLasting plays fault or, if that does nothing, the faults of the seed. It returns how many front ends had an outage,
// and how many have cleared their alarm afterwards.
func playLasting(t *testing.T, options Options, fault lastingFault) (outages, cleared int) {
	awaitSeason(options.Seed) // sets the virtual clock as Run does
	options.hasBulletins = true
	trace, handler := newTrace(slog.LevelInfo)
	r, ctx := &alarmRun{simulation: newSimulation(t, options, handler), t: t}, t.Context()
	defer func() {
		for _, id := range r.running() {
			r.kill(id)
		}
		if t.Failed() {
			fmt.Print(trace)
		}
	}()

	if len(r.frontEnds) == 1 {
		r.frontEnds = append(r.frontEnds, r.Core("fe2"))
	}
	r.found() // bootstraps the cluster
	if err := cmp.Or(r.awaitHealth(ctx, startTimeout), r.probe(ctx)); err != nil {
		t.Fatal(err)
	}
	if fault.begin == nil && fault.repeat == nil {
		r.leaveFaults(ctx)
	}

	var stopWatching func()
	r.witnesses, stopWatching = r.watchAlarm(ctx)
	defer stopWatching()
	if fault.begin != nil {
		fault.begin(r)
	}
	r.witnessFor(ctx, cmp.Or(fault.length, lastingTime), r.witnesses, func() {
		if fault.repeat != nil {
			fault.repeat(r)
		}
	})
	r.expect(fault.want)

	cleared, err := r.awaitAlarmCleared(ctx, r.witnesses)
	if err := cmp.Or(r.history.found(), err); err != nil {
		t.Error(err)
	}
	return len(slices.DeleteFunc(slices.Clone(r.witnesses), func(w *witness) bool { return !w.sawOutage })), cleared
}

// leaveFaults injects the faults of the seed under load, and does not end the last of them.
func (r *alarmRun) leaveFaults(ctx context.Context) {
	r.spread() // some seeds add network latency
	defer r.startClients(ctx)()
	office := r.openOffice(ctx) // more clients, for more kinds of request
	defer office.dismiss()
	r.injectFaults(ctx, office)
}

// expect checks that a fault has had the effect for which it is played.
func (r *alarmRun) expect(want expectation) {
	first, second := r.witnesses[0], r.witnesses[1]
	isMet := map[expectation]bool{
		anything:   true,
		outage:     first.sawOutage,
		everywhere: first.sawOutage && !second.sawOutage && second.sawAlarm,
		degraded:   !first.sawOutage && first.sawAlarm && second.sawAlarm,
		noAlarm:    !first.sawAlarm && !second.sawAlarm,
	}
	if !isMet[want] {
		r.t.Errorf("fe1 had an outage: %t, and an alarm: %t; fe2 had an outage: %t, and an alarm: %t",
			first.sawOutage, first.sawAlarm, second.sawOutage, second.sawAlarm)
	}
}
