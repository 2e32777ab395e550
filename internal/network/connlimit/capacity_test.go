package connlimit

import (
	"log/slog"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// The last bytes of two addresses.
const crowdHost, venueHost = 1, 2

// smallServer has memory for a few connections, and a crowd that waits for handshakes.
type smallServer struct {
	*Limiter
	capacity, exceeded int
}

func newSmallServer(capacity int) *smallServer {
	s := &smallServer{capacity: capacity}
	s.Limiter = New(Limits{Total: 1000}, slog.New(slog.DiscardHandler), Hooks{
		IsCrowded: func(hasStaffAddress bool) bool { return !hasStaffAddress }, TurnedAway: func() {},
		Capacity: func() int { return s.capacity }, OverCapacity: func() { s.exceeded++ },
	})
	return s
}

func (s *smallServer) connect(count int, host byte, states ...http.ConnState) (all []*remote) {
	for range count {
		conn := &remote{from: &net.TCPAddr{IP: net.IPv4(192, 0, 2, host)}}
		s.Note(conn, http.StateNew)
		for _, state := range states {
			s.Note(conn, state)
		}
		all = append(all, conn)
	}
	return all
}

func (s *smallServer) connectStaff(count int) []*remote {
	all := s.connect(count, venueHost, http.StateActive)
	for _, conn := range all {
		s.NoteStaff(conn)
		s.Note(conn, http.StateIdle)
	}
	return all
}

func expectOpen(t *testing.T, what string, all []*remote, want int) {
	t.Helper()
	open := 0
	for _, conn := range all {
		if !conn.isClosed {
			open++
		}
	}
	if open != want {
		t.Errorf("%s: %d are open, want %d", what, open, want)
	}
}

func TestConnectionsFollowTheCapacity(t *testing.T) {
	s := newSmallServer(12)
	pages := s.connect(20, crowdHost, http.StateActive, http.StateIdle)
	expectOpen(t, "the first pages", pages[:8], 0)
	expectOpen(t, "the last pages", pages[8:], 12)
	if s.exceeded != 8 {
		t.Errorf("%d were reported, want 8", s.exceeded)
	}

	s.capacity = 6
	expectOpen(t, "busy connections with less memory", s.connect(10, crowdHost, http.StateActive), 6)
	expectOpen(t, "pages beside them", pages, 0)
}

func TestDoorGetsThroughACrowdThatFillsTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(12)
		door := s.connectStaff(1)
		time.Sleep(time.Minute)
		pages := s.connect(20, crowdHost, http.StateActive, http.StateIdle)
		queued := s.connect(100, crowdHost, StateQueued)
		expectOpen(t, "queued connections", queued, 31)
		expectOpen(t, "pages", pages, 4)

		second := s.connect(1, venueHost)
		expectOpen(t, "later visitors", s.connect(10, crowdHost), 0)
		if !s.HasStaffAddress(second[0]) || s.HasStaffAddress(queued[0]) {
			t.Error("the door's address is not told from the crowd's")
		}
		s.Note(second[0], http.StateActive)
		for _, conn := range queued[:31] {
			s.Note(conn, http.StateActive)
			expectOpen(t, "a visitor whose turn has come", []*remote{conn}, 1)
			s.Note(conn, http.StateIdle)
		}
		expectOpen(t, "doors", append(door, second...), 2)
	})
}

func TestIdleStaffDoNotKeepVisitorsOut(t *testing.T) {
	s := newSmallServer(12)
	shop := s.connectStaff(12)
	expectOpen(t, "visitors", s.connect(12, crowdHost, http.StateActive), 12-12/staffShare)
	expectOpen(t, "the shop's connections", shop, 12/staffShare)
}
