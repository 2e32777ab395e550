package frontend

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

const (
	olderVersion = "0.12.0"
	ownVersion   = "0.13.0"
)

// withOldCluster runs body with three nodes at level, and no running front end. An earlier one has sent count commands
// that add events.
func withOldCluster(t *testing.T, level cluster.Level, count int, body func(h *harness)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, fake: newFakeClusterAtLevel1(t, 3)}
		defer h.stop()
		if level > cluster.Level1 {
			h.fake.raise(level)
		}

		const session = 2
		h.fake.append(cluster.AppendEntry(nil, &cluster.Entry{
			Kind: cluster.RegisterFrontEndEntry, Registration: cluster.Registration{ID: "fe0", Session: session, Time: time.UnixMilli(1)},
		}))
		for i := range count {
			h.fake.append(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
				Session: session, Number: uint64(i + 1), Commands: []dems.Command{addEvent(i%100, 5)},
			}}))
		}
		body(h)
	})
}

// sharedLog collects the log of a front end.
type sharedLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *sharedLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *sharedLog) namesUpgradeStep() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), cluster.UpgradeStep)
}

// startBeside starts a front end of ownVersion beside nodes of nodeVersion.
func (h *harness) startBeside(nodeVersion string) *sharedLog {
	h.eachNode(func(n *fakeNode) { h.fake.change(func() { n.version = nodeVersion }) })
	log := new(sharedLog)
	h.core = h.start("fe1", func(config *Config) {
		config.Version, config.Logger = ownVersion, slog.New(slog.NewTextHandler(log, nil))
		config.Revoked = func(map[string]time.Time) {}
	})
	return log
}

func errorOf[T any](_ T, err error) error { return err }

// gatedCalls returns a call of each method of c that needs the floor.
func gatedCalls(ctx context.Context, c *Core) map[string]func() error {
	return map[string]func() error{
		"Do":            func() error { return errorOf(c.Do(ctx, book(1, 1))) },
		"DoSome writes": func() error { return errorOf(c.DoSome(ctx, []dems.Command{book(1, 1), book(2, 1)})) },
		"DoSome reads":  func() error { return errorOf(c.DoSome(ctx, []dems.Command{getEvent(1), getEvent(2)})) },
		"Read":          func() error { return errorOf(c.Read(ctx, getEvent(1))) },
		"ReadSchedule":  func() error { return errorOf(c.ReadSchedule(ctx, schedule(1), dems.EventKey{}, 5)) },
		"ReadUnlogged":  func() error { return errorOf(c.ReadUnlogged(ctx, getEvent(1))) },
		"Peek":          func() error { return errorOf(c.Peek(ctx, getEvent(1))) },
		"Browse":        func() error { return errorOf(c.Browse(ctx, dems.Browse{})) },
		"SearchTickets": func() error { return errorOf(c.SearchTickets(ctx, cluster.TicketSearch{})) },
		"DoorList":      func() error { _, _, err := c.DoorList(ctx, testEvent(1)); return err },
		"Contacts":      func() error { _, _, err := c.Contacts(ctx, cluster.ContactSearch{}); return err },
		"Outbox":        func() error { return errorOf(c.Outbox(ctx, cluster.OutboxSearch{})) },
		"Guests":        func() error { return errorOf(c.Guests(ctx, cluster.GuestSearch{})) },
		"Changes":       func() error { return errorOf(c.Changes(ctx, ChangesQuery{Limit: 1})) },
		"Export":        func() error { return c.Export(ctx, toronto, nil) },
		"CityLog":       func() error { return errorOf(c.CityLog(ctx, toronto, 0)) },
		"Change":        func() error { return errorOf(c.Change(ctx, cluster.Change{Kind: cluster.RemoveNode, Node: "n3"})) },
		"Transfer":      func() error { return c.Transfer(ctx, "") },
		"Replace":       func() error { return c.Replace(ctx, "n3") },
		"Revoke":        func() error { return errorOf(c.Revoke(ctx, cluster.Revocation{Subject: "node/n3"})) },
		"Inject":        func() error { return c.Inject(ctx, "n3", cluster.Fault{Kind: cluster.Mute}) },
		"EndFaults":     func() error { return c.EndFaults(ctx) },
	}
}

// wantOutdated checks that every request that needs the floor fails within the given time, and that the errors, the
// status, the readiness checks and log contain cause and the upgrade step.
func (h *harness) wantOutdated(log *sharedLog, cause string, within time.Duration) {
	h.t.Helper()
	explains := func(text string) bool {
		return strings.Contains(text, cause) && strings.Contains(text, cluster.UpgradeStep)
	}
	for name, call := range gatedCalls(h.t.Context(), h.core) {
		began := time.Now()
		if err := call(); dems.CodeOf(err) != dems.Unavailable || !explains(err.Error()) || time.Since(began) > within {
			h.t.Errorf("%s after %v: %v", name, time.Since(began), err)
		}
	}

	time.Sleep(2 * members.RaiseTimeout)
	if err := h.core.Standing().Outdated; err == nil || !explains(err.Error()) || !log.namesUpgradeStep() {
		h.t.Errorf("the standing has %v; logged: %t", err, log.namesUpgradeStep())
	}
	isExplained := func(c Check) bool { return c.Err != nil && explains(c.Err.Error()) }
	if checks := h.core.Checks(h.t.Context()); !slices.ContainsFunc(checks, isExplained) {
		h.t.Errorf("checks: %v", checks)
	}
	status := h.core.Status(h.t.Context())
	if len(status.FrontEnds) != 1 || !status.FrontEnds[0].Problems.Has(cluster.CannotWrite) ||
		!explains(status.FrontEnds[0].Problems.All()[0].Detail) {
		h.t.Errorf("front ends in the status: %+v", status.FrontEnds)
	}
}

// wantServing checks that the front end sells, and reports nothing about the level.
func (h *harness) wantServing() {
	h.t.Helper()
	h.mustSucceed(addEvent(200, 5), 2*members.PollInterval)
	if err := h.core.Standing().Outdated; err != nil {
		h.t.Error(err)
	}
	waitForPolls()
	for _, check := range h.core.Checks(h.t.Context()) {
		if check.Err != nil {
			h.t.Errorf("%s: %v", check.Name, check.Err)
		}
	}
}

func TestBelowTheFloorOnlyAdministrationWorks(t *testing.T) {
	for _, level := range []cluster.Level{cluster.Level1, cluster.Floor - 1} {
		for nodeVersion, cause := range map[string]string{olderVersion: "(n1, n2, n3)", ownVersion: "automatically, so try again"} {
			withOldCluster(t, level, 3, func(h *harness) {
				ctx, entries := h.t.Context(), h.fake.logLength()
				log := h.startBeside(nodeVersion)
				within := 2 * members.RefreshInterval
				if nodeVersion == ownVersion { // only these nodes may still raise the level
					within += members.RaiseTimeout
				}
				h.wantOutdated(log, cause, within)

				equal(t, level, h.core.Status(ctx).Level)
				if _, known := h.core.Cities(ctx); !known || !h.core.revocations.isInformed() {
					t.Error("the front end cannot check tokens")
				}
				for _, err := range []error{
					errorOf(h.core.Registry(ctx)), errorOf(h.core.Catalogue(ctx)), errorOf(h.core.Incidents(ctx, 0)),
				} {
					if err != nil {
						t.Error(err)
					}
				}
				equal(t, entries, h.fake.logLength())

				if _, err := h.core.Change(ctx, cluster.Change{Kind: cluster.Raise}); err != nil {
					t.Fatal(err)
				}
				h.wantServing()
			})
		}
	}
}

// The other two nodes are a majority, so the front end knows the level before n1 has reported its version.
func TestOlderNodesAreNamedAfterTheFirstPolls(t *testing.T) {
	isLate := func(h *harness) {
		h.fake.setLies(h.node(1), lies{status: func(*cluster.NodeStatus) { time.Sleep(members.PollTimeout / 2) }})
	}
	isSilent := func(h *harness) { h.fake.setReach(h.node(1), silent) }

	for cause, disturb := range map[string]func(h *harness){"(n1, n2, n3)": isLate, "(n2, n3)": isSilent} {
		withOldCluster(t, cluster.Floor-1, 3, func(h *harness) {
			disturb(h)
			h.wantOutdated(h.startBeside(olderVersion), cause, members.PollTimeout+2*members.RefreshInterval)
		})
	}
}

// n2 is asked first, but lags behind the last write of another front end.
func TestBackupBelowTheFloorHasEveryWrite(t *testing.T) {
	withOldCluster(t, cluster.Floor-1, 3, func(h *harness) {
		h.startBeside(olderVersion)
		waitForPolls()
		h.fake.setLagging(h.node(2), true)
		var last uint64
		h.fake.change(func() { last = h.fake.append(h.fake.log[len(h.fake.log)-1]) })

		var got Backup
		var saved bytes.Buffer
		err := h.core.Backup(h.t.Context(), func(backup Backup) (io.Writer, error) {
			got = backup
			return &saved, nil
		})
		if err != nil || got.ID.Index != last || got.Agreeing != 2 || saved.Len() == 0 {
			t.Errorf("got %+v with %d bytes, want index %d: %v", got, saved.Len(), last, err)
		}
		equal(t, int(last), h.fake.logLength())
	})
}

// The election takes longer than RaiseTimeout, and the raise follows a moment later.
func TestRequestsWaitForTheLeaderThatRaises(t *testing.T) {
	withOldCluster(t, cluster.Floor-1, 3, func(h *harness) {
		leader := h.fake.suspendLeadership()
		h.startBeside(ownVersion)
		write, read := h.doInBackground(book(1, 1)), h.doInBackground(getEvent(1))

		time.Sleep(2 * members.RaiseTimeout)
		h.fake.elect(leader)
		time.Sleep(members.RaiseTimeout / 2)
		h.fake.change(func() { h.fake.raise(cluster.Floor) })

		within := 5*members.RaiseTimeout/2 + 2*members.RefreshInterval
		h.awaitSuccess(write, within)
		h.awaitSuccess(read, within)
	})
}

func TestRequestsWaitForABootstrap(t *testing.T) {
	for _, nodeVersion := range []string{olderVersion, ownVersion} {
		synctest.Test(t, func(t *testing.T) {
			h := &harness{t: t, fake: newFakeClusterAtLevel1(t, 2)}
			defer h.stop()
			late := h.fake.addNode() // it has not registered
			h.fake.members = append(h.fake.members, cluster.Member{ID: late.id, Incarnation: 1, Address: late.address, Suffrage: cluster.Voter})
			log := h.startBeside(nodeVersion)

			_, err := h.do(addEvent(1, 5))
			if dems.CodeOf(err) != dems.Unavailable || !strings.Contains(err.Error(), "bootstrapping") {
				t.Errorf("at the deadline: %v", err)
			}

			write := h.doInBackground(addEvent(1, 5))
			time.Sleep(2 * members.RaiseTimeout)
			if err := h.core.Standing().Outdated; err != nil || log.namesUpgradeStep() {
				t.Errorf("the standing has %v; logged: %t", err, log.namesUpgradeStep())
			}
			h.fake.change(func() { h.fake.raise(cluster.Floor) })
			h.awaitSuccess(write, 2*members.RaiseTimeout+2*members.RefreshInterval)
		})
	}
}

// All initial nodes have registered, but no front end has, so the cluster looks like a new one.
func TestOlderNodesThatStayAtLevel1(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &harness{t: t, fake: newFakeClusterAtLevel1(t, 3)}
		defer h.stop()
		h.wantOutdated(h.startBeside(olderVersion), "at feature level 1,", members.RaiseTimeout+2*members.RefreshInterval)
	})
}

func TestNodesWithoutACommonProtocol(t *testing.T) {
	withoutFrontEnd(t, func(h *harness) {
		h.fake.setReach(h.node(2), tooOld)
		h.fake.setReach(h.node(3), tooOld)
		h.wantOutdated(h.startBeside(ownVersion), "too old for this front end", members.RefreshInterval)

		began := time.Now()
		_, known := h.core.Cities(h.t.Context())
		for _, err := range []error{
			h.core.Backup(h.t.Context(), nil), errorOf(h.core.ReadLog(h.t.Context(), 0)),
			errorOf(h.core.Change(h.t.Context(), cluster.Change{Kind: cluster.Raise})),
		} {
			if err == nil || !strings.Contains(err.Error(), cluster.UpgradeStep) || known || time.Since(began) > 0 {
				t.Errorf("after %v: %v; the cities are known: %t", time.Since(began), err, known)
			}
		}
		problems := h.core.Status(h.t.Context()).Nodes[2].Problems.All()
		if problems[0].Cause != cluster.VersionTooOld || !strings.Contains(problems[0].Detail, cluster.UpgradeStep) {
			t.Errorf("the problems of n3: %v", problems)
		}

		h.fake.setReach(h.node(2), up)
		waitForPolls()
		h.wantServing()
	})
}

// The other nodes may only be starting, so requests wait for them.
func TestOneNodeWithoutACommonProtocol(t *testing.T) {
	withoutFrontEnd(t, func(h *harness) {
		h.fake.setReach(h.node(2), dead)
		h.fake.setReach(h.node(3), tooOld)
		h.startBeside(ownVersion)
		if _, err := h.do(addEvent(1, 5)); err == nil || !strings.Contains(err.Error(), cluster.UpgradeStep) {
			t.Errorf("at the deadline: %v", err)
		}

		write := h.doInBackground(addEvent(1, 5))
		time.Sleep(2 * members.RaiseTimeout)
		h.fake.setReach(h.node(2), up)
		h.awaitSuccess(write, 2*members.RaiseTimeout+members.PollInterval)
	})
}

func TestLevelAboveTheFloor(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		const next = cluster.Floor + 1
		equal(t, dems.UpgradeRequired, dems.CodeOf(h.core.level.Require(h.t.Context(), next)))

		// The front end has not polled since the raise, but the nodes' answers to a read reveal it.
		h.fake.change(func() {
			h.fake.level = next
			h.fake.configuration = uint64(len(h.fake.log)) // no vote announces it
		})
		if err := h.core.level.Require(h.t.Context(), next); err != nil {
			t.Error(err)
		}
	})
}

func TestGateAllocatesNothingAtTheFloor(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		synctest.Wait()
		ctx := h.t.Context()
		equal(t, 0.0, testing.AllocsPerRun(1000, func() { _ = h.core.level.RequireFloor(ctx) }))
	})
}
