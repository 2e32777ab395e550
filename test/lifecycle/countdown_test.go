package lifecycle

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/test/internal/story"
)

// A cluster at the floor raises itself once all its servers have run this version for seven days. Even in virtual time,
// seven days of heartbeats are too expensive, so most of these tests shorten the wait.
const (
	raiseDelay = time.Minute
	// mostOfTheDelay is long enough that a count which begins again ends more than raiseSlack later.
	mostOfTheDelay = 40 * time.Second
	// raiseSlack is how late a raise may be. Each node counts every five seconds, and not while it is stopped.
	raiseSlack = 25 * time.Second

	oneDay = 24 * time.Hour
)

// waiting is an idle cluster at the floor, which is counting.
type waiting struct {
	*scenario
	log   entryLog
	began time.Time                        // no node has counted before this time
	ahead map[cluster.NodeID]*atomic.Int64 // how far each node's clock is ahead, as a time.Duration
	// change adjusts the configuration of each node that starts. It may be nil.
	change func(*node.Config)
}

func runWaiting(t *testing.T, nodes int, change func(*node.Config), test func(*waiting)) {
	story.Run(t, func(t *testing.T) {
		w := &waiting{began: time.Now(), change: change, ahead: map[cluster.NodeID]*atomic.Int64{"n1": {}, "n2": {}, "n3": {}}}
		s, old := newOld(t, nodes, cluster.Floor, w.configure)
		old.Write()
		s.open()
		w.scenario = s
		test(w)
	})
}

func (w *waiting) configure(config *node.Config) {
	w.log.watch(config)
	ahead := w.ahead[config.ID]
	config.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	config.RaiseDelay = raiseDelay
	if w.change != nil {
		w.change(config)
	}
}

// raises returns the entries that have raised the cluster above the floor.
func (w *waiting) raises() []cluster.Entry {
	return slices.DeleteFunc(w.log.after(0), func(e cluster.Entry) bool { return !isRaise(e) || e.Change.Level <= cluster.Floor })
}

// expectFloorUntil lets the time pass until end, and checks that the cluster has not been raised.
func (w *waiting) expectFloorUntil(end time.Time) {
	w.t.Helper()
	time.Sleep(time.Until(end))
	if raises := w.raises(); len(raises) > 0 {
		w.t.Fatalf("%v after the start, the cluster has been raised: %+v", time.Since(w.began), raises[0].Change)
	}
}

// expectRaiseAt checks that the cluster raises itself exactly once, between due and raiseSlack later.
func (w *waiting) expectRaiseAt(due time.Time) {
	w.t.Helper()
	w.expectFloorUntil(due)
	time.Sleep(raiseSlack)
	if raises := w.raises(); len(raises) != 1 {
		w.t.Fatalf("%d raises, want 1; the status has %+v", len(raises), w.core.Status(w.t.Context()).Raise)
	}
	w.expectLevel(cluster.MaxLevel)
}

// awaitPlan waits until holds accepts the planned raise in the cluster status.
func (w *waiting) awaitPlan(what string, holds func(*cluster.PlannedRaise) bool) (plan *cluster.PlannedRaise) {
	w.t.Helper()
	w.Eventually(what, func(ctx context.Context) error {
		if plan = w.core.Status(ctx).Raise; plan != nil && plan.Level == cluster.MaxLevel && holds(plan) {
			return nil
		}
		time.Sleep(time.Second) // poll less often than Eventually does
		return fmt.Errorf("%+v", plan)
	})
	return plan
}

// awaitObstacle waits until the cluster status has no date for the raise, and only this obstacle.
func (w *waiting) awaitObstacle(code cluster.ObstacleCode, server string) {
	w.t.Helper()
	w.awaitPlan(fmt.Sprint(server, " is the obstacle ", code), func(plan *cluster.PlannedRaise) bool {
		return plan.At.IsZero() && len(plan.Obstacles) == 1 && plan.Obstacles[0].Code == code && plan.Obstacles[0].Server == server
	})
}

func (w *waiting) countdownFile(id cluster.NodeID) string {
	return filepath.Join(w.Dir(id), "countdown.json")
}

// restart stops node id, starts it again, and gives it time to register.
func (w *waiting) restart(id cluster.NodeID) {
	w.t.Helper()
	w.StopNode(id)
	w.StartNode(id)
	w.awaitHealth()
	time.Sleep(time.Second)
}

func TestRaiseIsPlannedSevenDaysAhead(t *testing.T) {
	runWaiting(t, 1, func(config *node.Config) { config.RaiseDelay = node.DefaultConfig().RaiseDelay }, func(w *waiting) {
		plan := w.awaitPlan("a date", func(plan *cluster.PlannedRaise) bool { return !plan.At.IsZero() })
		if late := plan.At.Sub(w.began.Add(7 * oneDay)); late < 0 || late > raiseSlack || plan.Obstacles != nil {
			w.t.Errorf("started at %v, and got %+v", w.began, plan)
		}

		w.scenario.change(raiseTo(cluster.MaxLevel))
		if status := w.core.Status(w.t.Context()); status.Level != cluster.MaxLevel || status.Raise != nil {
			w.t.Errorf("after a raise by hand: %+v", status)
		}
	})
}

func TestClusterRaisesItselfDespiteRestarts(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			runWaiting(t, nodes, nil, func(w *waiting) {
				time.Sleep(mostOfTheDelay)
				for _, id := range w.IDs() { // one of them leads
					w.restart(id)
				}
				w.restartAll() // a crash
				w.expectRaiseAt(w.began.Add(raiseDelay))

				if by := w.raises()[0].Change.By; by == "" {
					w.t.Error("the raise has no author, so it is no incident")
				}
				for _, id := range w.IDs() {
					if _, err := os.Stat(w.countdownFile(id)); err == nil {
						w.t.Errorf("%s keeps its count", id)
					}
				}
				w.book(w.core)
			})
		})
	}
}

func TestWaitForTheRaiseBeginsAgain(t *testing.T) {
	for name, interrupt := range map[string]func(*waiting){
		"the clock jumps ahead": func(w *waiting) { w.ahead["n1"].Store(int64(8 * oneDay)) },
		"the clock jumps back":  func(w *waiting) { w.ahead["n1"].Store(int64(-time.Hour)) },
		"the clock jumps during a restart": func(w *waiting) {
			w.StopNode("n1")
			w.ahead["n1"].Store(int64(8 * oneDay))
			w.StartNode("n1")
		},
		"an older front end runs for a while": func(w *waiting) {
			disconnect := w.ConnectOlderFrontEnd("fe0", "n1")
			w.awaitObstacle(cluster.OlderVersion, "fe0")
			w.expectFloorUntil(w.began.Add(raiseDelay + raiseSlack))
			disconnect()
		},
		// The previous release registers, and leaves countdown.json as it was.
		"a downgrade is undone": func(w *waiting) {
			w.StopNode("n1")
			count, err := os.ReadFile(w.countdownFile("n1"))
			w.must(err)
			w.StartNode("n1")
			time.Sleep(3 * time.Second)
			w.StopNode("n1")
			w.must(os.WriteFile(w.countdownFile("n1"), count, 0o600))
			w.StartNode("n1")
		},
		"a downgrade to a version that counts too": func(w *waiting) {
			w.change = func(config *node.Config) { config.Version = "0.13.1" }
			w.restart("n1")
			w.StopNode("n1")
			w.change = func(config *node.Config) { config.Version = "0.13.0" }
			w.StartNode("n1")
		},
		// Even the count of the original cluster must not matter.
		"a backup is restored": func(w *waiting) {
			saved := w.takeBackup()
			w.StopNode("n1")
			count, err := os.ReadFile(w.countdownFile("n1"))
			w.must(err)
			w.scenario = &scenario{t: w.t, Cluster: story.New(w.t, 1, w.configure)}
			w.Restore(saved)
			w.must(os.WriteFile(w.countdownFile("n1"), count, 0o600))
			w.StartNode("n1")
			w.core = w.Core("fe1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWaiting(t, 1, nil, func(w *waiting) {
				time.Sleep(mostOfTheDelay)
				interrupt(w)
				w.expectRaiseAt(time.Now().Add(raiseDelay))
			})
		})
	}
}

// A node can't tell a day of downtime from a jump of its clock, so that day must not count.
func TestDowntimeDoesNotCountTowardsTheRaise(t *testing.T) {
	runWaiting(t, 1, nil, func(w *waiting) {
		time.Sleep(mostOfTheDelay)
		w.StopNode("n1")
		w.ahead["n1"].Store(int64(oneDay))
		w.StartNode("n1")
		w.expectRaiseAt(w.began.Add(raiseDelay))
	})
}

func TestSilentNodePostponesTheRaise(t *testing.T) {
	runWaiting(t, 3, nil, func(w *waiting) {
		time.Sleep(mostOfTheDelay)
		w.StopNode("n3")
		w.awaitObstacle(cluster.SilentNode, "n3")
		w.expectFloorUntil(w.began.Add(raiseDelay + raiseSlack))

		w.StartNode("n3")
		w.expectRaiseAt(time.Now().Add(raiseDelay - mostOfTheDelay - 5*time.Second)) // it had counted a little before the test
	})
}

func TestOlderServerThatArrivesAtTheLastMomentStopsTheRaise(t *testing.T) {
	var isAboutToRaise atomic.Bool
	slowOffsets := func(config *node.Config) {
		config.Proposing = func(_ context.Context, data []byte) error {
			if entry, _ := cluster.DecodeEntry(data); entry.Change.Kind == cluster.PutOffsets {
				isAboutToRaise.Store(true)
				time.Sleep(2 * time.Second)
			}
			return nil
		}
	}
	runWaiting(t, 1, slowOffsets, func(w *waiting) {
		for !isAboutToRaise.Load() {
			if time.Sleep(100 * time.Millisecond); time.Since(w.began) > raiseDelay+raiseSlack {
				w.t.Fatal("the leader has not proposed the offsets")
			}
		}
		defer w.ConnectOlderFrontEnd("fe0", "n1")()
		w.expectFloorUntil(time.Now().Add(raiseSlack))
	})
}

func TestLevelFlagHoldsTheRaiseBack(t *testing.T) {
	levelOnN2 := func(level cluster.Level) func(*node.Config) {
		return func(config *node.Config) {
			if config.ID == "n2" {
				config.Level = level
			}
		}
	}
	runWaiting(t, 2, levelOnN2(cluster.Floor), func(w *waiting) {
		w.awaitObstacle(cluster.HeldBack, "n2")
		w.expectFloorUntil(w.began.Add(raiseDelay + raiseSlack))

		// The days have counted meanwhile, and a leftover flag holds nothing back.
		w.StopNode("n2")
		w.change = levelOnN2(cluster.Floor - 1)
		w.StartNode("n2")
		w.expectRaiseAt(time.Now())
	})
}

// The leader's clock is eight days ahead, and it claims that its count is over.
func TestOneNodeCannotBringTheRaiseForward(t *testing.T) {
	liar := func(config *node.Config) {
		if config.ID == "n1" {
			config.RaiseDelay = time.Nanosecond
		}
	}
	runWaiting(t, 3, liar, func(w *waiting) {
		if leader := w.WaitLeader(); leader != "n1" {
			w.must(w.Node(leader).Transfer(w.t.Context(), "n1"))
		}
		time.Sleep(mostOfTheDelay)
		w.ahead["n1"].Store(int64(8 * oneDay)) // the others outvote this clock, so their counts continue
		w.expectRaiseAt(w.began.Add(raiseDelay))
	})
}
