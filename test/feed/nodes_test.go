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
)

// meddled is a node whose answers for the feed a test changes.
type meddled struct {
	cluster.Replica
	cluster.FeedSource
	segments cluster.SegmentServer

	history func(request cluster.HistoryRequest, reply *cluster.HistoryReply) // may be nil
	segment func(packed []byte) ([]byte, error)                               // may be nil

	lacksRecords bool // of level 1
}

func (m *meddled) CityLog(ctx context.Context, city dems.City, first uint64, most int) (cluster.CityLogPage, error) {
	if m.lacksRecords {
		return cluster.CityLogPage{}, cluster.NewReplicaError(cluster.NotReady, io.EOF)
	}
	return m.Replica.CityLog(ctx, city, first, most)
}

func (m *meddled) HistorySince(ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
	reply, err := m.FeedSource.HistorySince(ctx, request)
	if err == nil && m.history != nil {
		m.history(request, &reply)
	}
	return reply, err
}

func (m *meddled) Segment(ctx context.Context, number uint64) ([]byte, error) {
	packed, err := m.segments.Segment(ctx, number)
	if err != nil || m.segment == nil {
		return packed, err
	}
	return m.segment(packed)
}

func (s *site) meddle(id cluster.NodeID, with meddled) {
	served := s.Node(id).Node
	with.Replica, with.FeedSource, with.segments = served, served, served
	s.Node(id).Serve(&with)
}

func TestOneCopyOfASegmentIsEnough(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		s.fill(toronto, 130)
		want, _ := s.pages(auditor, "0", "")

		var altered atomic.Int32
		s.meddle("n1", meddled{segment: func([]byte) ([]byte, error) {
			altered.Add(1)
			return segment.Pack([]byte("other facts")), nil
		}})
		lacking := meddled{segment: func([]byte) ([]byte, error) { return nil, io.EOF }}
		s.meddle("n2", lacking)

		other := serve(s.t, s.Core("fe2"))
		if got, _ := other.pages(auditor, "0", ""); !bytes.Equal(got, want) || altered.Load() == 0 {
			s.t.Errorf("%d bytes, want %d; %d altered segments were sent", len(got), len(want), altered.Load())
		}

		s.meddle("n3", lacking)
		other = serve(s.t, s.RestartCore("fe2")) // with an empty cache
		other.refused(http.StatusServiceUnavailable, dems.Unavailable, auditor, "/v1/changes")
		_, problem := other.get(http.StatusServiceUnavailable, auditor, "/v1/changes")
		if !bytes.Contains(problem, []byte("restore a copy of the missing history or trim")) {
			s.t.Errorf("the answer shows no way out: %s", problem)
		}
		other.get(http.StatusOK, auditor, "/v1/changes?after=now")
	})
}

// TestLiarsAreNotBelieved has the liar answer first, and then leaves it alone with one correct node.
func TestLiarsAreNotBelieved(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		s.fill(toronto, 70)
		s.do(seat(dems.BookEvent, anna, toronto))
		want, _ := s.pages(auditor, "0", "")
		_, export := s.get(http.StatusOK, auditor, "/v1/export")

		other := serve(s.t, s.Core("fe2"))
		s.Inject("n1", cluster.WrongResults)
		slow := cluster.Fault{Kind: cluster.Slow, Delay: time.Second / 5}
		if err := s.Node("n3").Inject(s.t.Context(), slow); err != nil {
			s.t.Fatal(err)
		}

		got, _ := other.pages(auditor, "0", "")
		_, exported := other.get(http.StatusOK, auditor, "/v1/export")
		if !bytes.Equal(got, want) || !bytes.Equal(exported, export) {
			s.t.Errorf("beside a liar: %d bytes of changes, want %d; export %s", len(got), len(want), exported)
		}

		s.KillNode("n3")
		third := serve(s.t, s.RestartCore("fe2"))
		third.refused(http.StatusServiceUnavailable, dems.NoMajority, auditor, "/v1/changes")
		s.refused(http.StatusServiceUnavailable, dems.NoMajority, auditor, "/v1/export")
	})
}

// TestLaggingNodeHidesNothing asks a front end that has not acknowledged the last write, while one of the two
// nodes that have it is gone.
func TestLaggingNodeHidesNothing(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		other := serve(s.t, s.Core("fe2"))
		s.do(adding(toronto, 5))
		_, before := other.pages(auditor, "0", "")

		s.do(seat(dems.BookEvent, anna, toronto))
		_, end := s.pages(auditor, before, "")
		position, _ := dems.ParsePosition(end)
		s.WaitEqual()

		var lagsUntil atomic.Pointer[time.Time]
		lagsUntil.Store(new(time.Now().Add(time.Hour)))
		s.meddle("n1", meddled{history: func(request cluster.HistoryRequest, reply *cluster.HistoryReply) {
			if time.Now().Before(*lagsUntil.Load()) {
				reply.Tail, reply.End, reply.Applied = nil, request.Known, position.Index-1
			}
		}})
		s.KillNode("n3")

		other.refused(http.StatusServiceUnavailable, dems.NoMajority, auditor, "/v1/changes?after="+end)
		lagsUntil.Store(new(time.Now().Add(time.Second)))
		if got := namesOf(other.changes(auditor, "after="+before)); got != "bookEvent" {
			s.t.Errorf("the page has %q", got)
		}
	})
}

// TestFormerVotersDoNotCount has two nodes answer under a topology that the front end does not know.
func TestFormerVotersDoNotCount(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		s.get(http.StatusOK, auditor, "/v1/changes")

		later := meddled{history: func(_ cluster.HistoryRequest, reply *cluster.HistoryReply) { reply.Topology += 9 }}
		s.meddle("n1", later)
		s.meddle("n2", later)
		s.refused(http.StatusServiceUnavailable, dems.Unavailable, auditor, "/v1/changes")
	})
}

func TestNodesAreAskedOnlyWhileSomebodyListens(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		s.do(adding(toronto, 5))
		var asked atomic.Int32
		s.meddle("n1", meddled{history: func(cluster.HistoryRequest, *cluster.HistoryReply) { asked.Add(1) }})
		inASecond := func() int32 {
			time.Sleep(time.Second)
			asked.Store(0)
			time.Sleep(time.Second)
			return asked.Load()
		}

		var streams []*http.Response
		for range 20 {
			streams = append(streams, s.open("MTLC0001", "/v1/changes", "Accept", "text/event-stream"))
		}
		if got := inASecond(); got < 1 || got > 11 {
			s.t.Errorf("20 consumers cause %d questions a second", got)
		}

		for _, stream := range streams {
			stream.Body.Close()
		}
		if got := inASecond(); got != 0 {
			s.t.Errorf("no consumer causes %d questions a second", got)
		}
	})
}

func TestStreamEndsWithoutAMajority(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		stream := s.stream(auditor, "")
		s.KillNode("n1")
		s.KillNode("n2")

		stream.expect(s.t, ": open", ": end unavailable", "EOF")
		s.refused(http.StatusServiceUnavailable, dems.Unavailable, auditor, "/v1/changes")
	})
}

func TestLongExportOutlivesItsNode(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		var adding sync.WaitGroup
		for day := range 200 {
			event := seminar("TORM" + time.Date(2031, 1, 1+day, 0, 0, 0, 0, time.UTC).Format("020106"))
			adding.Go(func() { s.fill(event, 1) })
		}
		adding.Wait()
		_, want := s.get(http.StatusOK, auditor, "/v1/export")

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
