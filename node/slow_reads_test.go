package node_test

import (
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/wait"
	"dems/test/faultnet"
	"dems/test/testcluster"
)

// While an event is on sale, a late node never answers for the same version as the majority. It must still be replaced if
// its reads are wrong, and only then.
func TestLateNodeIsReplacedOnlyIfItsReadsAreWrong(t *testing.T) {
	for name, test := range map[string]struct {
		delay    time.Duration
		isWrong  bool
		isExport bool          // the read is an export, and not a getEvent
		isFeed   bool          // the read is a page of the change feed
		isIdle   bool          // nothing is on sale
		isPolled bool          // a consumer keeps reading the change feed meanwhile
		within   time.Duration // after the third read
	}{
		"300 ms late":    {delay: 300 * time.Millisecond, isWrong: true, within: 10 * time.Second},
		"1.5 s late":     {delay: 1500 * time.Millisecond, isWrong: true, within: 20 * time.Second},
		"a late export":  {delay: 500 * time.Millisecond, isWrong: true, isExport: true, within: 10 * time.Second},
		"late but right": {delay: 300 * time.Millisecond, within: 10 * time.Second},

		"a late export beside the feed": {delay: time.Second, isWrong: true, isExport: true, isPolled: true, within: time.Minute},

		// The front end has stopped waiting for these results. Each round of a check takes as long as the delay.
		"3 s late":              {delay: 3 * time.Second, isWrong: true, within: 2 * time.Minute},
		"3 s late, idle":        {delay: 3 * time.Second, isWrong: true, isIdle: true, within: 2 * time.Minute},
		"3 s late, export":      {delay: 3 * time.Second, isWrong: true, isExport: true, within: 2 * time.Minute},
		"3 s late, idle export": {delay: 3 * time.Second, isWrong: true, isIdle: true, isExport: true, within: 2 * time.Minute},
		"8 s late":              {delay: 8 * time.Second, isWrong: true, within: 4 * time.Minute},
		"8 s late, idle":        {delay: 8 * time.Second, isWrong: true, isIdle: true, within: 4 * time.Minute},
		"8 s late, export":      {delay: 8 * time.Second, isWrong: true, isExport: true, within: 4 * time.Minute},
		"8 s late, idle export": {delay: 8 * time.Second, isWrong: true, isIdle: true, isExport: true, within: 4 * time.Minute},
		"3 s late, feed":        {delay: 3 * time.Second, isWrong: true, isFeed: true, within: 2 * time.Minute},
		"8 s late but right":    {delay: 8 * time.Second, within: 60 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.Start(t, testcluster.Config{})
				c.Network.SetAll(faultnet.Link{Delay: 200 * time.Microsecond})
				core := c.Core("fe1")
				getEvent := addEventToSell(t, core)
				interval := 20 * time.Millisecond
				if test.within >= time.Minute { // fewer sales keep long cases cheap
					interval = 170 * time.Millisecond
				}
				if !test.isIdle {
					sellSteadily(t, core, getEvent.Event, interval)
				}

				late := cluster.NodeID("n1")
				if c.WaitLeader() == late {
					late = "n2"
				}
				var wrongIn cluster.ReadKind
				switch {
				case !test.isWrong:
				case test.isFeed:
					wrongIn = cluster.HistoryRead
				case test.isExport:
					wrongIn = cluster.ExportRead
				default:
					wrongIn = cluster.QueryRead
				}
				first := c.Node(late).Node
				c.Node(late).Serve(first.LateReader(test.delay, wrongIn))
				if test.isPolled {
					pollFeed(t, core)
				}

				for range 3 {
					time.Sleep(test.delay + 100*time.Millisecond) // the node has answered the previous read
					var err error
					switch {
					case test.isFeed:
						_, err = core.Changes(t.Context(), frontend.ChangesQuery{Limit: 1})
					case test.isExport:
						err = core.Export(t.Context(), dems.City{}, func(frontend.Export) (io.Writer, error) { return io.Discard, nil })
					default:
						_, err = core.Read(t.Context(), getEvent)
					}
					if err != nil {
						t.Fatal(err)
					}
				}

				isReplaced := func() bool { return c.Node(late).Node != first }
				began := time.Now()
				for !isReplaced() && time.Since(began) < test.within {
					time.Sleep(100 * time.Millisecond)
				}
				t.Logf("replaced: %t, after %v", isReplaced(), time.Since(began))
				if isReplaced() != test.isWrong {
					t.Errorf("%s is replaced after %v: got %t, want %t", late, test.within, isReplaced(), test.isWrong)
				}
			})
		})
	}
}

// addEventToSell adds an event, and returns a read of it.
func addEventToSell(t *testing.T, core *frontend.Core) (getEvent dems.Command) {
	id, _ := dems.ParseEventID("TORM100531")
	event := dems.EventKey{Type: dems.Seminar, ID: id}
	manager := dems.UserID{City: id.City, Role: dems.Manager}
	add := dems.Command{Op: dems.AddEvent, By: manager, Event: event, Capacity: 10_000, Time: time.Now()}
	if _, err := core.Do(t.Context(), add); err != nil {
		t.Fatal(err)
	}
	return dems.Command{Op: dems.GetEvent, By: manager, Event: event, Time: time.Now()}
}

// sellSteadily books a seat of event every interval, until the test ends.
func sellSteadily(t *testing.T, core *frontend.Core, event dems.EventKey, interval time.Duration) {
	var selling sync.WaitGroup
	t.Cleanup(selling.Wait)
	selling.Go(func() {
		for number := 0; wait.For(t.Context(), interval); number++ {
			customer, _ := dems.ParseUserID(fmt.Sprintf("TORC%04d", number))
			book := dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event, Time: time.Now()}
			if _, err := core.Do(t.Context(), book); err != nil && t.Context().Err() == nil {
				t.Errorf("booking %d: %v", number, err)
			}
		}
	})
}

// pollFeed reads the change feed again and again, until the test ends.
func pollFeed(t *testing.T, core *frontend.Core) {
	var polling sync.WaitGroup
	t.Cleanup(polling.Wait)
	polling.Go(func() {
		for wait.For(t.Context(), 50*time.Millisecond) {
			if _, err := core.Changes(t.Context(), frontend.ChangesQuery{Limit: 1}); err != nil && t.Context().Err() == nil {
				t.Errorf("the change feed: %v", err)
			}
		}
	})
}
