package traffic

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems/client"
	"dems/drill/history"
	"dems/frontend/rest"
	"dems/test/fakecluster"
	"dems/test/faultnet"
	"dems/test/race"
	"dems/test/testcluster"
)

// counting is a transport that counts requests, and calls wire.reached before the one with the
// number wire.limit.
type counting struct {
	http.RoundTripper
	wire wire
}

func (c *counting) RoundTrip(request *http.Request) (*http.Response, error) {
	if c.wire.asked.Add(1) == c.wire.limit {
		c.wire.reached()
	}
	return c.RoundTripper.RoundTrip(request)
}

// newNetworkClient returns a client that calls reached before the request with the number limit.
func newNetworkClient(t *testing.T, limit int64, reached func(), endpoints ...string) *client.Client {
	t.Helper()
	transport := &http.Transport{MaxIdleConnsPerHost: 64}
	t.Cleanup(transport.CloseIdleConnections)
	api, err := client.New(client.Config{
		Endpoints: endpoints, Timeout: 20 * time.Second, AttemptTimeout: 5 * time.Second, MinBackoff: 5 * time.Millisecond,
		RoundTripper: &counting{transport, wire{limit: limit, reached: reached}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return api
}

// TestFrontEndCloses cuts connections in several ways, and closes one of two front ends.
func TestFrontEndCloses(t *testing.T) {
	cluster, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	first, err := fakecluster.Start(cluster, "fe1")
	if err != nil {
		t.Fatal(err)
	}
	second, err := fakecluster.Start(cluster, "fe2")
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	closed := make(chan struct{})
	api := newNetworkClient(t, 1500, func() {
		go func() {
			defer close(closed)
			first.Close()
			second.Fault(fakecluster.CutAfter, fakecluster.CutBefore, fakecluster.CutInside, fakecluster.BadGateway,
				fakecluster.NotOurs)
		}()
	}, first.URL, second.URL)
	recorder := history.NewRecorder()
	traffic, err := Prepare(t.Context(), Config{API: api, Recorder: recorder, Rate: -1, Clients: 16, isPlain: true,
		MaxOperations: uint64(6000 / shortening)})
	if err != nil {
		t.Fatal(err)
	}
	first.Fault(fakecluster.None, fakecluster.CutAfter, fakecluster.CutInside, fakecluster.CutBefore,
		fakecluster.BadGateway, fakecluster.CutAfter)
	if err := traffic.Run(t.Context()); !errors.Is(err, ErrFull) {
		t.Fatal(err)
	}
	<-closed
	if err := traffic.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	checkFindings(t, traffic)
	replay(t, recorder.Operations())
	if err := traffic.Clear(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestLeaderDiesDuringARun kills the leader of three real nodes under load, and starts it again. It runs in virtual
// time, because on a busy machine the race detector can slow the nodes down until no leader keeps its lease.
func TestLeaderDiesDuringARun(t *testing.T) { synctest.Test(t, testLeaderDiesDuringARun) }

func testLeaderDiesDuringARun(t *testing.T) {
	operations := 6000 / max(race.Slowdown, shortening)
	c := testcluster.Start(t, testcluster.Config{})
	// Without a delay, requests take no virtual time. With this one, most clients are waiting when the leader dies.
	c.Network.SetAll(faultnet.Link{Delay: 5 * time.Millisecond})
	under := make(chan struct{})
	w := &wire{handler: rest.NewHandler(c.Core("fe1"), rest.Config{}), limit: operations / 4, reached: func() { close(under) }}
	api := w.client(t, 20*time.Second)
	recorder := history.NewRecorder()
	traffic, err := Prepare(t.Context(), Config{API: api, Recorder: recorder, Rate: 1500, Clients: 24,
		GroupOperations: 150, MaxOperations: uint64(operations)})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- traffic.Run(t.Context()) }()
	<-under
	killed := c.WaitLeader()
	killedAt := recorder.Elapsed()
	c.KillNode(killed)
	c.WaitLeader()
	c.StartNode(killed)
	c.WaitReady(killed)
	if err := <-ended; !errors.Is(err, ErrFull) {
		t.Fatal(err)
	}
	if err := traffic.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	checkFindings(t, traffic)
	checkLinearizable(t, recorder.Operations())
	wasWriting := func(o history.Operation) bool {
		return o.Command.Op.Mutates() && o.Call <= killedAt && killedAt < o.Return
	}
	if !slices.ContainsFunc(recorder.Operations(), wasWriting) {
		t.Error("no write was in flight when the leader died")
	}
	counts := recorder.Counts()
	t.Logf("killed %s, %+v", killed, counts)
	if counts.Failed+counts.Unknown > 0 {
		t.Errorf("%+v: some operations have no answer, although a majority was always running", counts)
	}
	if err := traffic.Clear(t.Context()); err != nil {
		t.Error(err)
	}
	c.WaitEqual()
}
