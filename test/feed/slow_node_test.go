package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/wait"
	"dems/node"
	"dems/test/faultnet"
)

var eventOnSale = seminar("TORM100531")

// sell books a seat of eventOnSale every interval, until ctx ends.
func (s *scenario) sell(ctx context.Context, interval time.Duration) {
	s.try(addEvent(eventOnSale, 10_000))

	var selling sync.WaitGroup
	s.front.t.Cleanup(selling.Wait)
	selling.Go(func() {
		for number := 0; wait.For(ctx, interval); number++ {
			customer := user(fmt.Sprintf("TORC%04d", number%10_000))
			selling.Go(func() { s.try(byCustomer(dems.BookEvent, customer, eventOnSale)) })
		}
	})
}

// readsOf returns a read of each kind whose result changes with every sale.
func readsOf(core *frontend.Core) map[string]func(context.Context) error {
	manager := managerOf(eventOnSale)
	return map[string]func(context.Context) error{
		"event": func(ctx context.Context) error {
			_, err := core.Read(ctx, dems.Command{Op: dems.GetEvent, By: manager, Event: eventOnSale, Time: time.Now()})
			return err
		},
		"page": func(ctx context.Context) error {
			_, err := core.Browse(ctx, dems.Browse{Limit: dems.DefaultPage})
			return err
		},
		"search": func(ctx context.Context) error {
			_, err := core.SearchTickets(ctx, cluster.TicketSearch{By: manager, Ticket: 1, LocalTime: time.Now()})
			return err
		},
		"changes": func(ctx context.Context) error {
			_, err := core.Changes(ctx, frontend.ChangesQuery{Limit: 1})
			return err
		},
		"export": func(ctx context.Context) error {
			return core.Export(ctx, dems.City{}, func(frontend.Export) (io.Writer, error) { return io.Discard, nil })
		},
	}
}

// expectReadsWithin repeats each kind of read, and checks that none fails, and that the median time is within its
// limit. The longest time depends too much on chance.
func (s *scenario) expectReadsWithin(usual, export time.Duration) {
	const repeats = 12
	t := s.front.t
	for name, read := range readsOf(s.core) {
		var times []time.Duration
		for i := range repeats {
			time.Sleep(time.Duration(i) * 7 * time.Millisecond) // so that the reads begin at various points of a period
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			began := time.Now()
			if err := read(ctx); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			times = append(times, time.Since(began).Round(time.Millisecond))
			cancel()
		}

		limit := usual
		if name == "export" {
			limit = export
		}
		slices.Sort(times)
		median := times[repeats/2]
		t.Logf("%s: median %v, longest %v", name, median, slices.Max(times))
		if median > limit {
			t.Errorf("%s: the median time is %v, want at most %v", name, median, limit)
		}
	}
}

// With servers 80 ms apart, the two remaining nodes often answer for different log indexes. The front end must then ask
// them again, and not wait for the third.
func TestDistantNodesAnswerWhileOneIsDown(t *testing.T) {
	for _, interval := range []time.Duration{10 * time.Millisecond, 120 * time.Millisecond} {
		t.Run(fmt.Sprint("a sale every ", interval), func(t *testing.T) {
			runDistantWithNodeDown(t, func(s *scenario) {
				s.sell(s.front.t.Context(), interval)
				s.expectReadsWithin(1200*time.Millisecond, 3*time.Second)
			})
		})
	}
}

// After a miss, the nodes are asked to wait for a future log entry. It never arrives if the sale ends just then.
func TestExportSurvivesTheEndOfASale(t *testing.T) {
	runDistantWithNodeDown(t, func(s *scenario) {
		for lasts := time.Second; lasts < 2*time.Second; lasts += 100 * time.Millisecond {
			sale, end := context.WithTimeout(s.front.t.Context(), lasts)
			s.sell(sale, 10*time.Millisecond)
			time.Sleep(time.Second)

			began := time.Now()
			if err := readsOf(s.core)["export"](s.front.t.Context()); err != nil || time.Since(began) > 3*time.Second {
				t.Errorf("the sale has lasted %v: got %v after %v, want success within 3s", lasts, err, time.Since(began))
			}
			end()
		}
	})
}

// runDistantWithNodeDown runs test on servers that are 80 ms apart. One follower is down.
func runDistantWithNodeDown(t *testing.T, test func(*scenario)) {
	run(t, func(s *scenario) {
		s.Network.SetAll(faultnet.Link{Delay: 40 * time.Millisecond, Jitter: time.Millisecond})
		down := s.firstFollower()
		s.Unplug(down) // it sends nothing as it ends
		_ = s.DropNode(down)
		test(s)
	})
}

func (s *scenario) firstFollower() cluster.NodeID {
	if s.WaitLeader() == "n1" {
		return "n2"
	}
	return "n1"
}

// faultyReader is a node on which every read first runs fault.
type faultyReader struct {
	*node.Node
	fault     func(ctx context.Context) error
	onlyParts bool // the fault affects only the parts of exports
}

func (n faultyReader) before(ctx context.Context) error {
	if n.onlyParts {
		return nil
	}
	return n.fault(ctx)
}

func (n faultyReader) Query(ctx context.Context, batch cluster.QueryBatch) (cluster.QueryReply, error) {
	if err := n.before(ctx); err != nil {
		return cluster.QueryReply{}, err
	}
	return n.Node.Query(ctx, batch)
}

func (n faultyReader) HistorySince(ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
	if err := n.before(ctx); err != nil {
		return cluster.HistoryReply{}, err
	}
	return n.Node.HistorySince(ctx, request)
}

func (n faultyReader) Export(ctx context.Context, request cluster.ExportRequest, send func(cluster.ExportProgress) error) error {
	if err := n.before(ctx); err != nil {
		return err
	}
	return n.Node.Export(ctx, request, send)
}

func (n faultyReader) ExportPart(ctx context.Context, ticket, number uint64) ([]byte, error) {
	if err := n.fault(ctx); err != nil {
		return nil, err
	}
	return n.Node.ExportPart(ctx, ticket, number)
}

// The faulty node is n1, from which the front end fetches the parts of an export first. n2 is a little further away than
// n3, so those two don't always answer for the same log index.
func TestFaultyNodeDelaysNoRead(t *testing.T) {
	hang := func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}
	slow := func(ctx context.Context) error {
		wait.For(ctx, 500*time.Millisecond)
		return ctx.Err()
	}

	for name, faulty := range map[string]faultyReader{
		"it hangs":       {fault: hang},
		"it is slow":     {fault: slow},
		"it fails":       {fault: func(context.Context) error { return errors.New("a bug") }},
		"its parts hang": {fault: hang, onlyParts: true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(s *scenario) {
				s.Network.SetLink("fe1:7000", s.Address("n2"), faultnet.Link{Delay: 8 * time.Millisecond})
				s.sell(s.front.t.Context(), 5*time.Millisecond)
				if s.WaitLeader() == "n1" { // the wrapper lacks some calls that a leader needs
					if err := s.core.Transfer(s.t.Context(), "n3"); err != nil {
						s.t.Fatal(err)
					}
				}

				faulty.Node = s.Node("n1").Node
				s.Node("n1").Serve(faulty)
				s.expectReadsWithin(200*time.Millisecond, 250*time.Millisecond)
			})
		})
	}
}
