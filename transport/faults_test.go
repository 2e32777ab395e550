package transport

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/test/faultnet"
)

func TestLossAndDelay(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		lab.start("n1", Config{}).Serve(&stub{
			propose: echo,
			votes: func(ctx context.Context, _ uint64, send func([]cluster.Vote) error) error {
				for i := range 1000 {
					if err := send(votesFrom(i*10, 10)); err != nil {
						return err
					}
				}
				<-ctx.Done()
				return ctx.Err()
			},
		})
		lab.network.SetAll(faultnet.Link{Loss: 0.05, Delay: 5 * time.Millisecond, Jitter: 5 * time.Millisecond})
		replica := lab.start("fe1", Config{}).Replica("n1")
		var group sync.WaitGroup
		for caller := range 8 {
			group.Go(func() {
				for i := range 10 {
					entry := bytes.Repeat([]byte{byte(caller), byte(i)}, 1+caller*i*400)
					reply, err := replica.Propose(t.Context(), entry)
					if err != nil || !bytes.Equal(reply.Results, entry) {
						t.Errorf("caller %d, entry %d: %v", caller, i, err)
					}
				}
			})
		}
		next := uint64(0)
		err := replica.Votes(t.Context(), 1, func(votes []cluster.Vote) error {
			for _, vote := range votes {
				if vote.Index != next {
					t.Errorf("got vote %d, want %d", vote.Index, next)
				}
				next++
			}
			if next == 10_000 {
				return errEnough
			}
			return nil
		})
		if !errors.Is(err, errEnough) {
			t.Errorf("after %d votes: %v", next, err)
		}
		group.Wait()
		if sent := lab.network.Sent.Load(); sent < 1000 {
			t.Errorf("%d packets: one in twenty was lost, so hardly anything was tested", sent)
		}
	})
}

// hanging returns a handler whose calls hang until their context ends, and a channel that receives
// an element for each call.
func hanging() (*stub, chan struct{}) {
	entered := make(chan struct{}, 16)
	return &stub{
		propose: func(ctx context.Context, _ []byte) (cluster.BatchReply, error) {
			entered <- struct{}{}
			<-ctx.Done()
			return cluster.BatchReply{}, ctx.Err()
		},
		votes: func(ctx context.Context, _ uint64, _ func([]cluster.Vote) error) error {
			entered <- struct{}{}
			<-ctx.Done()
			return ctx.Err()
		},
		readIndex: func(context.Context) (uint64, error) { return 1, nil },
	}, entered
}

// timeToFail starts a stream of votes and a proposal, breaks something while they hang, and returns
// how long each took to fail.
func timeToFail(t *testing.T, replica *Replica, entered chan struct{}, breakIt func()) (votes, proposal time.Duration) {
	t.Helper()
	var group sync.WaitGroup
	var votesEnded, proposalEnded time.Time
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	group.Go(func() {
		kind(t, replica.Votes(ctx, 1, nil), cluster.UnknownOutcome)
		votesEnded = time.Now()
	})
	group.Go(func() {
		_, err := replica.Propose(ctx, []byte("x"))
		kind(t, err, cluster.UnknownOutcome)
		proposalEnded = time.Now()
	})
	<-entered
	<-entered
	synctest.Wait()
	time.Sleep(10 * time.Second) // until only keep-alives go over the network
	begin := time.Now()
	breakIt()
	group.Wait()
	return votesEnded.Sub(begin), proposalEnded.Sub(begin)
}

func TestDeadNodeIsNoticed(t *testing.T) {
	const idle = 2 * time.Second
	for name, test := range map[string]struct {
		breakIt func(lab *lab, node *Endpoint)
		most    time.Duration
	}{
		"closed": {func(_ *lab, node *Endpoint) { go node.Close() }, 0},
		// The idle timeout begins with the first keep-alive that is not answered.
		"killed":              {func(_ *lab, node *Endpoint) { node.abort() }, idle + idle/3},
		"cut off":             {func(lab *lab, _ *Endpoint) { lab.network.Partition([]string{"n1"}, []string{"fe1"}) }, idle + idle/3},
		"cut off from client": {func(lab *lab, _ *Endpoint) { lab.network.SetLink("fe1", "n1", faultnet.Link{Cut: true}) }, idle + idle/3},
		"cut off to client":   {func(lab *lab, _ *Endpoint) { lab.network.SetLink("n1", "fe1", faultnet.Link{Cut: true}) }, idle + idle/3},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(t *testing.T, lab *lab) {
				node := lab.start("n1", Config{IdleTimeout: idle})
				handler, entered := hanging()
				node.Serve(handler)
				frontEnd := lab.start("fe1", Config{IdleTimeout: idle})
				replica := frontEnd.Replica("n1")
				votes, proposal := timeToFail(t, replica, entered, func() { test.breakIt(lab, node) })
				t.Logf("noticed after %v (votes), %v (proposal)", votes, proposal)
				if votes > test.most || proposal > test.most {
					t.Errorf("noticed after %v and %v, want at most %v", votes, proposal, test.most)
				}
				// From now on nothing is sent. A node that is still closing could accept one more connection, and then the
				// outcome of a call is rightly unknown.
				synctest.Wait()
				begin := time.Now()
				_, err := replica.ReadIndex(t.Context())
				kind(t, err, cluster.NotApplied)
				if took := time.Since(begin); took > 2*time.Second {
					t.Errorf("a new call took %v", took)
				}
				if name == "closed" || name == "killed" {
					return
				}
				lab.network.Heal()
				begin = time.Now()
				if _, err := replica.ReadIndex(t.Context()); err != nil || time.Since(begin) > 10*time.Millisecond {
					t.Errorf("after the repair: %v after %v", err, time.Since(begin))
				}
			})
		})
	}
}

// TestHealedNetworkIsNoticedSoon dials a node while the network is cut. The connection is there
// soon after the network has healed, however long it was cut.
func TestHealedNetworkIsNoticedSoon(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		lab.start("n1", Config{}).Serve(&stub{propose: echo})
		frontEnd := lab.start("fe1", Config{})
		for lasts := 50 * time.Millisecond; lasts < 5*time.Second; lasts += 150 * time.Millisecond {
			replica := frontEnd.Replica("n1")
			lab.network.Partition([]string{"n1"}, []string{"fe1"})
			begin := time.Now()
			heal := time.AfterFunc(lasts, lab.network.Heal)
			err := errors.New("not yet")
			for err != nil && time.Since(begin) < time.Minute {
				_, err = replica.Propose(t.Context(), []byte("x"))
			}
			if noticed := time.Since(begin) - lasts; err != nil || noticed < 0 || noticed > dialInterval {
				t.Errorf("cut for %v, and connected %v later: %v", lasts, noticed, err)
			}
			heal.Stop()
			replica.Close()
		}
	})
}

// TestOnlyOneOfManyDialsIsKept delays responses by more than the interval between dial attempts. Several attempts then
// succeed, but only one connection must be kept.
func TestOnlyOneOfManyDialsIsKept(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		node := lab.start("n1", Config{})
		node.Serve(&stub{propose: echo})
		lab.network.SetAll(faultnet.Link{Delay: dialInterval * 3 / 5})
		replica := lab.start("fe1", Config{}).Replica("n1")
		for range 3 {
			if _, err := replica.Propose(t.Context(), []byte("x")); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(10 * time.Second) // the surplus connections are closed, or time out
		synctest.Wait()
		if accepted := node.held(); accepted != 1 {
			t.Errorf("%d connections", accepted)
		}
	})
}

func TestRestartedNodeIsNoticedAtOnce(t *testing.T) {
	for name, keep := range map[string]bool{"with its certificate": true, "with a new certificate": false} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(t *testing.T, lab *lab) {
				node := lab.start("n1", Config{})
				handler, entered := hanging()
				node.Serve(handler)
				replica := lab.start("fe1", Config{}).Replica("n1")
				votes, proposal := timeToFail(t, replica, entered, func() {
					node.abort()
					if !keep {
						lab.renew("n1")
					}
					lab.start("n1", Config{}).Serve(handler)
				})
				t.Logf("noticed after %v (votes), %v (proposal)", votes, proposal)
				period := 2 * time.Second / 3 // the next keep-alive gets the reset
				if keep && (votes > period || proposal > period) || !keep && votes < period {
					t.Errorf("noticed after %v and %v", votes, proposal)
				}
				begin := time.Now()
				if _, err := replica.ReadIndex(t.Context()); err != nil || time.Since(begin) > 10*time.Millisecond {
					t.Errorf("the next call: %v after %v", err, time.Since(begin))
				}
			})
		})
	}
}

// TestCallToRestartedNode restarts a node while it has no calls. The next call fails at once, and
// the one after it succeeds.
func TestCallToRestartedNode(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		node := lab.start("n1", Config{})
		node.Serve(&stub{propose: echo})
		replica := lab.start("fe1", Config{}).Replica("n1")
		propose := func() error {
			_, err := replica.Propose(t.Context(), []byte("x"))
			return err
		}
		if err := propose(); err != nil {
			t.Fatal(err)
		}
		node.abort()
		lab.start("n1", Config{}).Serve(&stub{propose: echo})
		begin := time.Now()
		kind(t, propose(), cluster.UnknownOutcome) // it was sent, and may have been received
		if took := time.Since(begin); took != 0 {
			t.Errorf("the first call took %v", took)
		}
		if err := propose(); err != nil {
			t.Errorf("the second call: %v", err)
		}
	})
}

// TestIdleConnectionStaysOpen waits far longer than the idle timeout. Keep-alives hold the
// connection.
func TestIdleConnectionStaysOpen(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		lab.start("n1", Config{}).Serve(&stub{propose: echo})
		replica := lab.start("fe1", Config{}).Replica("n1")
		if _, err := replica.Propose(t.Context(), []byte("x")); err != nil {
			t.Fatal(err)
		}
		first := replica.connector.current
		time.Sleep(time.Minute)
		before := lab.network.Sent.Load()
		time.Sleep(time.Minute)
		after := lab.network.Sent.Load()
		if perSecond := float64(after-before) / 60; perSecond > 4 {
			t.Errorf("an idle connection takes %.1f packets a second", perSecond)
		} else {
			t.Logf("%.2f packets a second", perSecond)
		}
		if first.quic.Context().Err() != nil || replica.connector.current != first {
			t.Error("the connection was lost")
		}
	})
}

// TestCallersShareOneDial checks that many concurrent callers wait for the same handshake.
func TestCallersShareOneDial(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		node := lab.start("n1", Config{})
		node.Serve(&stub{propose: echo})
		lab.network.SetAll(faultnet.Link{Delay: 20 * time.Millisecond})
		replica := lab.start("fe1", Config{}).Replica("n1")
		var group sync.WaitGroup
		for range 50 {
			group.Go(func() {
				if _, err := replica.Propose(t.Context(), []byte("x")); err != nil {
					t.Error(err)
				}
			})
		}
		group.Wait()
		if accepted := node.held(); accepted != 1 {
			t.Errorf("%d connections", accepted)
		}
	})
}

func TestCloseEndsHandlersAndWaitsForThem(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		node := lab.start("n1", Config{})
		proceed, entered := make(chan struct{}), make(chan struct{})
		finished := false
		node.Serve(&stub{propose: func(ctx context.Context, _ []byte) (cluster.BatchReply, error) {
			close(entered)
			<-ctx.Done()
			<-proceed
			finished = true
			return cluster.BatchReply{}, ctx.Err()
		}})
		replica := lab.start("fe1", Config{}).Replica("n1")
		called := make(chan error, 1)
		go func() {
			_, err := replica.Propose(t.Context(), []byte("x"))
			called <- err
		}()
		<-entered
		closed := make(chan struct{})
		go func() {
			node.Close()
			close(closed)
		}()
		kind(t, <-called, cluster.UnknownOutcome) // the caller does not wait for the handler
		synctest.Wait()
		select {
		case <-closed:
			t.Error("Close did not wait")
		default:
		}
		close(proceed)
		<-closed
		if !finished {
			t.Error("the handler had not returned")
		}
	})
}

func TestBrokenSocketIsReported(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		node, frontEnd := lab.start("n1", Config{}), lab.start("fe1", Config{})
		_, err := node.Replica("nobody").ReadIndex(t.Context())
		kind(t, err, cluster.NotApplied)
		select {
		case <-node.Failed():
			t.Error("failed before anything broke: only a peer does not answer")
		default:
		}
		node.config.PacketConn.Close()
		<-node.Failed()
		frontEnd.config.PacketConn.Close()
		for range 2 { // a front end has no listener, so it notices only when it dials, by the second attempt
			_, err = frontEnd.Replica("n1").ReadIndex(t.Context())
			kind(t, err, cluster.NotApplied)
			synctest.Wait()
		}
		<-frontEnd.Failed()
		closed := lab.start("n2", Config{})
		closed.Close()
		select {
		case <-closed.Failed():
			t.Error("a closed endpoint counts as failed")
		default:
		}
	})
}

// held returns how many connections an endpoint has.
func (e *Endpoint) held() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.connections)
}

// TestTooManyConnections lets a front end open as many connections as it can. It gets 16, and other servers can still
// connect.
func TestTooManyConnections(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		node := lab.start("n1", Config{})
		node.Serve(&stub{propose: echo})
		propose := func(replica *Replica) error {
			_, err := replica.Propose(t.Context(), []byte("x"))
			return err
		}
		greedy := lab.start("fe1", Config{})
		var replicas []*Replica
		for range maxFrontEndConnections {
			replicas = append(replicas, greedy.Replica("n1"))
			if err := propose(replicas[len(replicas)-1]); err != nil {
				t.Fatal(err)
			}
		}
		for range 100 {
			kind(t, propose(greedy.Replica("n1")), cluster.NotApplied)
		}
		if err := propose(lab.start("n2", Config{}).Peer("n1")); err != nil {
			t.Errorf("another server: %v", err)
		}
		replicas[0].Close()
		synctest.Wait()
		if err := propose(greedy.Replica("n1")); err != nil {
			t.Errorf("after one connection ended: %v", err)
		}
	})
}

// TestStoppingNodeSaysWhyItRefuses dials a node whose Close has begun, as its peers do as soon as it has
// ended their connections.
func TestStoppingNodeSaysWhyItRefuses(t *testing.T) {
	inLab(t, func(t *testing.T, lab *lab) {
		node := lab.start("n1", Config{})
		node.Serve(&stub{propose: echo})
		node.mu.Lock()
		node.closed = true
		node.mu.Unlock()

		_, err := lab.start("n2", Config{}).Peer("n1").Propose(t.Context(), []byte("x"))
		kind(t, err, cluster.NotApplied)
		if !strings.Contains(err.Error(), cluster.ErrStopping.Error()) {
			t.Errorf("the error does not say that the node stops: %v", err)
		}
	})
}
