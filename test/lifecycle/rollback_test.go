package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
	"dems/internal/wait"
	"dems/node"
	"dems/test/internal/story"
	"dems/test/testcluster"
)

// show has one seat. In these tests, payer holds it when the disks are copied, and pays afterwards, while waiter is on
// the waiting list. If the hold expired after a rollback, waiter would get a seat that has been sold.
var (
	show   = dems.EventKey{Type: dems.Conference, ID: event.ID}
	payer  = dems.UserID{City: event.ID.City, Role: dems.Customer, Number: 9001}
	waiter = dems.UserID{City: event.ID.City, Role: dems.Customer, Number: 9002}
)

const holdTime = 20 * time.Second

// runOnServers runs test on a cluster whose servers have backup stamps. change may be nil.
func runOnServers(t *testing.T, servers int, change func(*node.Config), test func(*scenario)) {
	story.Run(t, func(t *testing.T) {
		s := &scenario{t: t, Cluster: story.New(t, servers, change)}
		s.Stamps = t.TempDir()
		s.StartAll()
		s.core = s.Core("fe1")
		s.succeed(dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 100})
		s.succeed(dems.Command{Op: dems.AddEvent, By: manager, Event: show, Capacity: 1})
		s.succeed(dems.Command{Op: dems.HoldSeat, By: payer, Customer: payer, Event: show, Seconds: uint32(holdTime.Seconds())})
		s.succeed(dems.Command{Op: dems.JoinWaitlist, By: waiter, Customer: waiter, Event: show})
		test(s)
	})
}

func (s *scenario) succeed(command dems.Command) dems.Result {
	s.t.Helper()
	reply, err := ask(s.core, command)
	if err != nil || reply.Result.Code != dems.OK {
		s.t.Fatalf("%v: %v, %v", command.Op, reply.Result.Code, err)
	}
	return reply.Result
}

func (s *scenario) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func orderOfASeat(id string) dems.Command {
	order := dems.Command{Op: dems.PutOrder, By: manager, Items: &[]dems.Item{{Event: event, Seats: 1}}}
	order.Customer, _ = dems.ParseUserID("MTLC:" + id)
	order.OrderID = id
	return order
}

func (s *scenario) sellSeat(id string) dems.Ticket {
	s.t.Helper()
	return s.succeed(orderOfASeat(id)).Order.Items[0].Tickets[0]
}

// newestEntry returns what the continuous backup would have saved last.
func (s *scenario) newestEntry() backupjob.Saved {
	s.t.Helper()
	s.WaitEqual()
	confirmed, err := s.core.ReadLog(s.t.Context(), 0)
	s.check(err)
	last := confirmed.LastEntry()
	return backupjob.Saved{Cluster: confirmed.Cluster, Index: last.Index, Hash: last.Hash(), At: last.AppendedAt}
}

// saveOn acts as the continuous backup on the servers of the nodes ids.
func (s *scenario) saveOn(ids ...cluster.NodeID) backupjob.Saved {
	s.t.Helper()
	newest := s.newestEntry()
	for _, id := range ids {
		s.check(backupjob.SetSaved(s.BackupStamp(string(id)), newest))
	}
	return newest
}

// loseSales copies the disks of the nodes ids, has payer pay, and sells some tickets. It then calls save, stops all nodes
// until the hold has expired, and starts them with those copies. It returns the last lost ticket.
func (s *scenario) loseSales(save func(), ids ...cluster.NodeID) (lost dems.Ticket) {
	s.t.Helper()
	time.Sleep(2 * time.Second) // the nodes finish writing
	copies := s.t.TempDir()
	for _, id := range ids {
		s.check(os.CopyFS(filepath.Join(copies, string(id)), os.DirFS(s.Dir(id))))
	}

	s.succeed(dems.Command{Op: dems.BookEvent, By: payer, Customer: payer, Event: show})
	for i := range 5 {
		lost = s.sellSeat(fmt.Sprint("lost", i))
	}
	save()

	for _, id := range s.IDs() {
		s.StopNode(id)
	}
	time.Sleep(holdTime)
	for _, id := range ids {
		s.check(errors.Join(os.RemoveAll(s.Dir(id)), os.Rename(filepath.Join(copies, string(id)), s.Dir(id))))
	}
	for _, id := range s.IDs() {
		s.StartNode(id)
	}
	return lost
}

func (s *scenario) hasProblem(core *frontend.Core, code cluster.ProblemCode) bool {
	for _, view := range core.Status(s.t.Context()).FrontEnds {
		if view.Problems.Has(code) {
			return true
		}
	}
	return false
}

func (s *scenario) expectStopped(core *frontend.Core) {
	s.t.Helper()
	if reply, err := ask(core, orderOfASeat("stray")); dems.CodeOf(err) != dems.Unavailable {
		s.t.Fatalf("a sale after the rollback: %v, %v; want unavailable", reply.Result.Outcome, err)
	}
	time.Sleep(3 * time.Second)
	if !core.Standing().IsStopped || !s.hasProblem(core, cluster.RolledBack) || !s.hasProblem(core, cluster.SalesStopped) {
		s.t.Fatalf("the stop is not reported: %+v", core.Status(s.t.Context()).FrontEnds)
	}
}

func (s *scenario) expectWaiting(want int) {
	s.t.Helper()
	time.Sleep(5 * time.Second)
	if got := s.succeed(dems.Command{Op: dems.GetEvent, By: manager, Event: show}).Event.Waiting; int(got) != want {
		s.t.Errorf("%d are on the waiting list, want %d", got, want)
	}
}

func TestRollbackStopsSalesUntilTheLossIsAccepted(t *testing.T) {
	for _, servers := range []int{1, 3} {
		for name, restarts := range map[string]bool{"the front end restarts": true, "the front end keeps running": false} {
			t.Run(fmt.Sprint(servers, " servers/", name), func(t *testing.T) {
				runOnServers(t, servers, nil, func(s *scenario) {
					kept := s.sellSeat("kept")
					lost := s.loseSales(func() { s.saveOn(s.IDs()...) }, s.IDs()...)
					if restarts {
						s.core = s.RestartCore("fe1")
					}
					s.expectStopped(s.core)
					s.expectWaiting(1)

					// The check-ins take the log beyond the lost entry, and a restart must still find the loss.
					for range 5 {
						s.succeed(dems.Command{Op: dems.CheckIn, By: manager, Event: event, Code: kept.Code})
						s.succeed(dems.Command{Op: dems.UndoCheckIn, By: manager, Event: event, Ticket: kept.Number})
					}
					s.restartServers()
					s.expectStopped(s.core)
					s.expectWaiting(1)

					s.change(cluster.Change{Kind: cluster.AcceptLoss})
					if next := s.sellSeat("next"); next.Number < lost.Number+100_000 {
						t.Errorf("ticket %d follows the lost ticket %d, want numbers to be skipped", next.Number, lost.Number)
					}
					s.expectWaiting(0)

					s.restartServers()
					s.sellSeat("later")
					if s.hasProblem(s.core, cluster.RolledBack) {
						t.Error("the accepted loss is still reported")
					}
				})
			})
		}
	}
}

func (s *scenario) restartServers() {
	s.t.Helper()
	for _, id := range s.IDs() {
		s.StopNode(id)
	}
	s.StartAll()
	s.core = s.RestartCore("fe1")
}

func TestSecondRollbackStopsSalesAgain(t *testing.T) {
	runOnServers(t, 1, nil, func(s *scenario) {
		s.change(cluster.Change{Kind: cluster.AcceptLoss})
		s.loseSales(func() { s.saveOn("n1") }, "n1")
		s.expectStopped(s.core)
	})
}

// The sale is in a batch before the node stops, and the node has a leader long before it has replayed its log.
func TestSaleThatWaitsThroughARollbackIsStopped(t *testing.T) {
	var isRolledBack, isStalled atomic.Bool
	slowly := func(config *node.Config) {
		config.Proposing = func(ctx context.Context, _ []byte) error {
			if isStalled.Load() {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		config.Applying = func(ctx context.Context, _ uint64) {
			if isRolledBack.Load() {
				wait.For(ctx, 100*time.Millisecond)
			}
		}
	}

	runOnServers(t, 1, slowly, func(s *scenario) {
		outcome := make(chan error, 1)
		s.loseSales(func() {
			s.saveOn("n1")
			isStalled.Store(true)
			go func() {
				_, err := story.Ask(s.core, 3*holdTime, orderOfASeat("stray"))
				outcome <- err
			}()
			time.Sleep(100 * time.Millisecond)
			s.KillNode("n1")
			isStalled.Store(false)
			isRolledBack.Store(true)
		}, "n1")

		err := <-outcome
		if booked := s.succeed(dems.Command{Op: dems.GetEvent, By: manager, Event: event}).Event.Booked; err == nil || booked != 0 {
			t.Errorf("the sale ends with %v, and %d seats are booked; want an error, and none", err, booked)
		}
		s.expectStopped(s.core)
	})
}

func TestRollbackIsReportedBeforeAnybodyWrites(t *testing.T) {
	runOnServers(t, 1, nil, func(s *scenario) {
		s.loseSales(func() { s.saveOn("n1") }, "n1")
		s.core = s.RestartCore("fe1")
		time.Sleep(3 * time.Second)
		if !s.hasProblem(s.core, cluster.SalesStopped) {
			t.Error("the status doesn't report sales_stopped")
		}
	})
}

// Sales would otherwise resume with the numbers of the lost tickets.
func TestProofOutlastsItsFile(t *testing.T) {
	deleting := func(suffix string) func(*scenario) {
		return func(s *scenario) { s.check(os.Remove(s.BackupStamp("n1") + suffix)) }
	}
	for name, test := range map[string]struct {
		save    func(stamp string, newest backupjob.Saved) error
		destroy func(*scenario)
	}{
		"the loss is deleted":          {backupjob.NoteRollback, deleting(".rolled-back")},
		"the newest entry is deleted":  {backupjob.SetSaved, deleting(".saved")},
		"the newest entry is replaced": {backupjob.SetSaved, func(s *scenario) { s.saveOn("n1") }},
	} {
		t.Run(name, func(t *testing.T) {
			runOnServers(t, 1, nil, func(s *scenario) {
				s.loseSales(func() { s.check(test.save(s.BackupStamp("n1"), s.newestEntry())) }, "n1")
				s.expectStopped(s.core)

				test.destroy(s)
				time.Sleep(time.Second)
				s.expectStopped(s.core)

				s.change(cluster.Change{Kind: cluster.AcceptLoss})
				s.sellSeat("next")
			})
		})
	}
}

func TestLossWithATimeInTheFutureCanBeAccepted(t *testing.T) {
	runOnServers(t, 1, nil, func(s *scenario) {
		lost := s.newestEntry()
		lost.At = time.Now().Add(time.Hour + time.Microsecond)
		s.check(backupjob.NoteRollback(s.BackupStamp("n1"), lost))
		time.Sleep(time.Second)
		s.expectStopped(s.core)

		s.change(cluster.Change{Kind: cluster.AcceptLoss})
		s.sellSeat("next")
	})
}

func TestProofStopsOnlyItsOwnServer(t *testing.T) {
	for name, test := range map[string]struct {
		holders     []cluster.NodeID
		wantWaiting int
	}{
		"one of three has proof, so holds expire": {holders: []cluster.NodeID{"n1"}, wantWaiting: 0},
		"two of three have proof":                 {holders: []cluster.NodeID{"n1", "n3"}, wantWaiting: 1},
	} {
		t.Run(name, func(t *testing.T) {
			runOnServers(t, 3, nil, func(s *scenario) {
				for _, id := range test.holders {
					s.check(backupjob.NoteRollback(s.BackupStamp(string(id)), s.newestEntry()))
				}
				time.Sleep(holdTime)
				s.expectStopped(s.core)
				s.expectWaiting(test.wantWaiting)

				stopped := s.core
				s.core = s.Core("fe2")
				s.sellSeat("elsewhere")
				s.change(cluster.Change{Kind: cluster.AcceptLoss})
				time.Sleep(2 * time.Second)
				s.core = stopped
				s.sellSeat("again")
			})
		})
	}
}

// The node has no stamp, as in a manually deployed cluster whose operator has passed it only to the front end.
func TestSoleVoterLearnsOfProofFromItsFrontEnd(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		config := testcluster.Config{Nodes: 1, Bulletin: func() cluster.Bulletin { return cluster.Bulletin{} }}
		s := &scenario{t: t, Cluster: &story.Cluster{Cluster: testcluster.Start(t, config)}}
		s.Stamps = t.TempDir()
		s.core = s.Core("fe1")
		s.succeed(dems.Command{Op: dems.AddEvent, By: manager, Event: show, Capacity: 1})
		s.succeed(dems.Command{Op: dems.HoldSeat, By: payer, Customer: payer, Event: show, Seconds: uint32(holdTime.Seconds())})
		s.succeed(dems.Command{Op: dems.JoinWaitlist, By: waiter, Customer: waiter, Event: show})

		s.check(backupjob.NoteRollback(s.BackupStamp("fe1"), s.newestEntry()))
		time.Sleep(holdTime)
		s.expectWaiting(1)
	})
}

func TestStoppedStreamKeepsItsCheckIns(t *testing.T) {
	runOnServers(t, 1, nil, func(s *scenario) {
		kept := s.sellSeat("kept")
		s.loseSales(func() { s.saveOn("n1") }, "n1")
		s.expectStopped(s.core)

		commands := []dems.Command{{Op: dems.CheckIn, By: manager, Event: event, Code: kept.Code}, orderOfASeat("stray")}
		for i := range commands {
			commands[i].Time = time.Now()
		}
		replies, err := s.core.DoSome(s.t.Context(), commands)
		if err != nil || len(replies.Results) != 1 || replies.Results[0].Code != dems.OK {
			t.Fatalf("got %+v, %v; want only the check-in", replies.Results, err)
		}
		if _, err := s.core.DoSome(s.t.Context(), commands[1:]); dems.CodeOf(err) != dems.Unavailable {
			t.Errorf("the sale: %v, want unavailable", err)
		}
	})
}

func TestAcceptingALossNeedsTheLevel(t *testing.T) {
	runOnServers(t, 1, func(config *node.Config) { config.Level = cluster.Floor }, func(s *scenario) {
		s.loseSales(func() { s.saveOn("n1") }, "n1")
		s.expectStopped(s.core)
		s.expectWaiting(1)
		s.expectRejected(cluster.Change{Kind: cluster.AcceptLoss}, dems.UpgradeRequired, "")

		s.change(cluster.Change{Kind: cluster.Raise})
		s.change(cluster.Change{Kind: cluster.AcceptLoss})
		s.sellSeat("next")
	})
}

// logLiar is a node that denies having any recent entry, and reports a wrong hash for every entry.
type logLiar struct{ *node.Node }

func (l logLiar) Entries(context.Context, cluster.EntriesRequest) (logfile.Reply, error) {
	return logfile.Reply{Applied: 1, Previous: cluster.Digest{1}}, nil
}

func (l logLiar) Status(ctx context.Context) (cluster.NodeStatus, error) {
	status, err := l.Node.Status(ctx)
	status.HasRollbackProof = true
	return status, err
}

func TestSalesNeverStopWithoutProof(t *testing.T) {
	writeRecords := func(s *scenario, content func(genuine []byte) []byte) {
		s.saveOn(s.IDs()...)
		for _, id := range s.IDs() {
			stamp := s.BackupStamp(string(id))
			genuine, err := os.ReadFile(stamp + ".saved")
			s.check(err)
			s.check(os.WriteFile(stamp+".saved", content(genuine), 0o600))
			s.check(os.WriteFile(stamp+".rolled-back", content(genuine), 0o600))
		}
		s.restartServers()
	}

	for name, test := range map[string]struct {
		arrange     func(*scenario)
		raisesAlarm bool
	}{
		"an ordinary restart": {arrange: func(s *scenario) {
			s.saveOn(s.IDs()...)
			s.restartServers()
		}},
		"one server of three is rolled back": {arrange: func(s *scenario) {
			s.loseSales(func() { s.saveOn(s.IDs()...) }, "n1")
			s.core = s.RestartCore("fe1")
			s.succeed(dems.Command{Op: dems.CancelEvent, By: payer, Customer: payer, Event: show})
		}},
		"one node lies": {arrange: func(s *scenario) {
			s.saveOn(s.IDs()...)
			liar := cluster.NodeID("n1")
			if s.WaitLeader() == liar {
				liar = "n2"
			}
			s.Node(liar).Serve(logLiar{s.Node(liar).Node})
			s.core = s.RestartCore("fe1")
		}},
		"a bookmark is forged": {arrange: func(s *scenario) {
			query := frontend.ChangesQuery{Start: frontend.StartAfter, After: dems.Position{Index: 1 << 30}, Check: "abcdefgh", Limit: 1}
			if _, err := s.core.Changes(s.t.Context(), query); dems.CodeOf(err) != dems.HistoryGone {
				s.t.Errorf("the forged bookmark: %v, want history_gone", err)
			}
		}},
		"the files are another cluster's": {arrange: func(s *scenario) {
			other := backupjob.Saved{Cluster: cluster.ID{1}, Index: 1 << 30, Hash: cluster.Digest{1}, At: time.Now()}
			for _, id := range s.IDs() {
				stamp := s.BackupStamp(string(id))
				s.check(errors.Join(backupjob.SetSaved(stamp, other), backupjob.NoteRollback(stamp, other)))
			}
			s.restartServers()
		}},
		"the files are damaged": {raisesAlarm: true, arrange: func(s *scenario) {
			writeRecords(s, func(genuine []byte) []byte { return genuine[:len(genuine)-1] })
		}},
		"the record is that of version 0.12": {raisesAlarm: true, arrange: func(s *scenario) {
			id, _ := s.core.ClusterID()
			writeRecords(s, func([]byte) []byte { return []byte(id.String()) })
		}},
		"an older backup is restored": {arrange: func(s *scenario) {
			older := s.takeBackup()
			s.sellSeat("undone")
			s.saveOn(s.IDs()...)
			for _, id := range s.IDs() {
				s.StopNode(id)
				s.check(os.RemoveAll(s.Dir(id)))
			}
			s.Restore(older)
			s.restartServers()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			runOnServers(t, 3, nil, func(s *scenario) {
				test.arrange(s)
				s.sellSeat("first")
				time.Sleep(holdTime)
				s.sellSeat("second")
				s.expectWaiting(0)
				if got := s.hasProblem(s.core, cluster.RolledBack); got != test.raisesAlarm {
					t.Errorf("rolled_back is reported: %t, want %t", got, test.raisesAlarm)
				}
			})
		})
	}
}
