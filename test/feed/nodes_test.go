package feed

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/stored/segment"
	"dems/transport"
)

// alteredNode wraps a node, so that a test can alter its responses to the front end's requests for history.
type alteredNode struct {
	transport.Handler

	history func(request cluster.HistoryRequest, reply *cluster.HistoryReply) // may be nil
	segment func(packed []byte) ([]byte, error)                               // may be nil

	lacksRecords bool // it has lost its city logs from level 1
}

func (m *alteredNode) CityLog(ctx context.Context, city dems.City, first uint64, most int) (cluster.CityLogPage, error) {
	if m.lacksRecords {
		return cluster.CityLogPage{}, cluster.NewReplicaError(cluster.NotReady, io.EOF)
	}
	return m.Handler.CityLog(ctx, city, first, most)
}

func (m *alteredNode) HistorySince(ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
	reply, err := m.Handler.HistorySince(ctx, request)
	if err == nil && m.history != nil {
		m.history(request, &reply)
	}
	return reply, err
}

func (m *alteredNode) Segment(ctx context.Context, number uint64) ([]byte, error) {
	packed, err := m.Handler.Segment(ctx, number)
	if err != nil || m.segment == nil {
		return packed, err
	}
	return m.segment(packed)
}

func (s *scenario) alterNode(id cluster.NodeID, with alteredNode) {
	with.Handler = s.Node(id).Node
	s.Node(id).Serve(&with)
}

func TestOneCopyOfASegmentIsEnough(t *testing.T) {
	run(t, func(s *scenario) {
		s.addLargeChanges(toronto, overTwoSegments)
		want, _ := s.pages(auditor, "0", "")

		// n1 serves wrong segments and n2 serves none, so only n3 has usable ones.
		var altered atomic.Int32
		s.alterNode("n1", alteredNode{segment: func([]byte) ([]byte, error) {
			altered.Add(1)
			return segment.Pack([]byte("other facts")), nil
		}})
		lacking := alteredNode{segment: func([]byte) ([]byte, error) { return nil, io.EOF }}
		s.alterNode("n2", lacking)

		other := serve(s.t, s.Core("fe2"))
		if got, _ := other.pages(auditor, "0", ""); !bytes.Equal(got, want) || altered.Load() == 0 {
			s.t.Errorf("%d bytes, want %d; %d altered segments were sent", len(got), len(want), altered.Load())
		}

		s.alterNode("n3", lacking)
		other = serve(s.t, s.RestartCore("fe2")) // with an empty cache
		other.expectError(http.StatusServiceUnavailable, dems.Unavailable, auditor, "/v1/changes")
		_, problem := other.get(http.StatusServiceUnavailable, auditor, "/v1/changes")
		if !bytes.Contains(problem, []byte("restore a copy of the missing history or trim")) {
			s.t.Errorf("the answer shows no way out: %s", problem)
		}
		other.get(http.StatusOK, auditor, "/v1/changes?after=now") // needs no sealed segment
	})
}

// n1 returns wrong results. With only one correct node beside it, there is no majority. With two, the correct result
// must win, even though n1 responds before n3.
func TestLiarsAreNotBelieved(t *testing.T) {
	run(t, func(s *scenario) {
		s.addLargeChanges(toronto, overOneSegment)
		s.do(byCustomer(dems.BookEvent, anna, toronto))
		want, _ := s.pages(auditor, "0", "")
		_, export := s.get(http.StatusOK, auditor, "/v1/export")

		other := serve(s.t, s.Core("fe2"))
		time.Sleep(time.Second) // the new front end reads the cities
		s.Inject("n1", cluster.WrongResults)
		s.KillNode("n3")
		other.expectError(http.StatusServiceUnavailable, dems.NoMajority, auditor, "/v1/changes")
		s.expectError(http.StatusServiceUnavailable, dems.NoMajority, auditor, "/v1/export")

		s.StartNode("n3")
		s.WaitReady("n3")
		slow := cluster.Fault{Kind: cluster.Slow, Delay: time.Second / 5}
		if err := s.Node("n3").Inject(s.t.Context(), slow); err != nil {
			s.t.Fatal(err)
		}

		got, _ := other.pages(auditor, "0", "")
		_, exported := other.get(http.StatusOK, auditor, "/v1/export")
		if !bytes.Equal(got, want) || !bytes.Equal(exported, export) {
			s.t.Errorf("beside a liar: %d bytes of changes, want %d; export %s", len(got), len(want), exported)
		}
	})
}

// fe2 hasn't seen the last booking. n3 is down, and n1 pretends not to have applied the booking yet. fe2 must fail or
// wait for n1, and never return a page without the booking.
func TestLaggingNodeHidesNothing(t *testing.T) {
	run(t, func(s *scenario) {
		other := serve(s.t, s.Core("fe2"))
		s.do(addEvent(toronto, 5))
		_, before := other.pages(auditor, "0", "")

		s.do(byCustomer(dems.BookEvent, anna, toronto))
		_, end := s.pages(auditor, before, "")
		position, _ := dems.ParsePosition(end)
		s.WaitEqual()

		var lagsUntil atomic.Pointer[time.Time]
		lagsUntil.Store(new(time.Now().Add(time.Hour)))
		s.alterNode("n1", alteredNode{history: func(request cluster.HistoryRequest, reply *cluster.HistoryReply) {
			if time.Now().Before(*lagsUntil.Load()) {
				reply.Tail, reply.End, reply.Applied = nil, request.Known, position.Index-1
			}
		}})
		s.KillNode("n3")

		other.expectError(http.StatusServiceUnavailable, dems.NoMajority, auditor, "/v1/changes?after="+end)
		lagsUntil.Store(new(time.Now().Add(time.Second)))
		if got := namesOf(other.changes(auditor, "after="+before)); got != "bookEvent" {
			s.t.Errorf("the page has %q", got)
		}
	})
}

// Two nodes report a newer topology than the front end knows. They may no longer be voters in it, so they are no
// majority.
func TestFormerVotersDoNotCount(t *testing.T) {
	run(t, func(s *scenario) {
		s.get(http.StatusOK, auditor, "/v1/changes")

		// Topology is a log index, and any higher one would do.
		later := alteredNode{history: func(_ cluster.HistoryRequest, reply *cluster.HistoryReply) { reply.Topology += 9 }}
		s.alterNode("n1", later)
		s.alterNode("n2", later)
		s.expectError(http.StatusServiceUnavailable, dems.Unavailable, auditor, "/v1/changes")
	})
}

func TestNodesAreAskedOnlyWhileSomebodyListens(t *testing.T) {
	run(t, func(s *scenario) {
		s.do(addEvent(toronto, 5))
		var asked atomic.Int32
		s.alterNode("n1", alteredNode{history: func(cluster.HistoryRequest, *cluster.HistoryReply) { asked.Add(1) }})
		requestsPerSecond := func() int32 {
			time.Sleep(time.Second) // let the rate settle
			asked.Store(0)
			time.Sleep(time.Second)
			return asked.Load()
		}

		var streams []*http.Response
		for range 20 {
			streams = append(streams, s.open("MTLC0001", "/v1/changes", "Accept", "text/event-stream"))
		}
		if got := requestsPerSecond(); got < 1 || got > 11 { // one poll every 100 ms, shared by all consumers
			s.t.Errorf("20 consumers cause %d questions a second", got)
		}

		for _, stream := range streams {
			stream.Body.Close()
		}
		if got := requestsPerSecond(); got != 0 {
			s.t.Errorf("no consumer causes %d questions a second", got)
		}
	})
}

func TestStreamEndsWithoutAMajority(t *testing.T) {
	run(t, func(s *scenario) {
		stream := s.stream(auditor, "")
		s.KillNode("n1")
		s.KillNode("n2")

		stream.expect(s.t, ": open", ": end unavailable", "EOF")
		s.expectError(http.StatusServiceUnavailable, dems.Unavailable, auditor, "/v1/changes")
	})
}

func TestLongExportOutlivesItsNode(t *testing.T) {
	run(t, func(s *scenario) {
		// 200 events of 4 KB each make an export of more than three parts, which the front end fetches one by one.
		var adding sync.WaitGroup
		for day := range 200 {
			event := seminar("TORM" + time.Date(2031, 1, 1+day, 0, 0, 0, 0, time.UTC).Format("020106")) // DDMMYY
			adding.Go(func() { s.addLargeChanges(event, 1) })
		}
		adding.Wait()
		_, want := s.get(http.StatusOK, auditor, "/v1/export")

		// Both exports stall until their bodies are read. The first survives the loss of one node. The second loses all
		// nodes, and must end with an error.
		export := s.open(auditor, "/v1/export")
		defer export.Body.Close()
		cut := s.open(auditor, "/v1/export")
		defer cut.Body.Close()

		s.KillNode("n1")
		got, err := io.ReadAll(export.Body)
		if err != nil || !bytes.Equal(got, want) || len(want) < 3*cluster.ExportPartBytes {
			s.t.Errorf("%d of %d bytes, %v", len(got), len(want), err)
		}

		s.KillNode("n2")
		s.KillNode("n3")
		if got, err := io.ReadAll(cut.Body); err == nil {
			s.t.Errorf("%d of %d bytes look like a whole export", len(got), len(want))
		}
	})
}
