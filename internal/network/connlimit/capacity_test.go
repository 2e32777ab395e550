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
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(12)
		early := s.connect(20, crowdHost, http.StateActive, http.StateIdle)
		expectOpen(t, "pages in use", early[:12], 12)
		expectOpen(t, "pages beyond the capacity", early[12:], 0)
		if s.exceeded != 8 {
			t.Errorf("%d were reported, want 8", s.exceeded)
		}

		time.Sleep(inUseFor)
		s.capacity = 8
		expectOpen(t, "later pages", s.connect(5, crowdHost, http.StateActive, http.StateIdle), 5)
		expectOpen(t, "idle pages with less memory", early, 3)
	})
}

func TestOneAddressCannotFillASmallServer(t *testing.T) {
	s := newSmallServer(12)
	s.limits.OfAddress = 100
	expectOpen(t, "a script", s.connect(20, crowdHost, http.StateActive), 6)
	expectOpen(t, "another address", s.connect(6, venueHost, http.StateActive), 6)
}

func TestBurstDisplacesFewVisitors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(muteShare)
		pages := s.connect(muteShare, crowdHost, http.StateActive, http.StateIdle)
		time.Sleep(inUseFor)
		expectOpen(t, "the burst", s.connect(100, crowdHost), 2)
		time.Sleep(speakWithin)
		expectOpen(t, "a newcomer after silent ones", s.connect(1, crowdHost), 1)
		expectOpen(t, "pages", pages, muteShare-2)
	})
}

func TestDoorGetsThroughACrowdThatFillsTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(staffExcess)
		door := s.connectStaff(1)
		time.Sleep(time.Minute)
		crowd := s.connect(100, crowdHost, http.StateActive)
		expectOpen(t, "the crowd", crowd, staffExcess-1)

		second := s.connect(1, venueHost)
		time.Sleep(speakWithin)
		expectOpen(t, "later visitors", s.connect(10, crowdHost), 0)
		expectOpen(t, "doors", append(door, second...), 2)
		if !s.HasStaffAddress(second[0]) || s.HasStaffAddress(crowd[0]) {
			t.Error("the door's address is not told from the crowd's")
		}
	})
}

func TestIdleStaffDoNotKeepVisitorsOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(12)
		shop := s.connectStaff(12)
		time.Sleep(inUseFor)
		expectOpen(t, "visitors", s.connect(12, crowdHost, http.StateActive), 12-12/staffShare)
		expectOpen(t, "the shop's connections", shop, 12/staffShare)
	})
}

func TestDisplacedConnectionsCountUntilTheyAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(2 * maxClosing)
		pages := s.connect(2*maxClosing, crowdHost, http.StateActive, http.StateIdle)
		time.Sleep(inUseFor)
		expectOpen(t, "newcomers", s.connect(2*maxClosing, crowdHost, http.StateActive), maxClosing)
		s.Note(pages[0], http.StateClosed)
		expectOpen(t, "after one release", s.connect(2, crowdHost, http.StateActive), 1)
	})
}

func TestDoorGetsThroughABurstAfterTheCapacityHasFallen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(100)
		s.connectStaff(1)
		s.connect(200, crowdHost)
		s.capacity = 50
		expectOpen(t, "a visitor", s.connect(1, crowdHost), 0)
		expectOpen(t, "a door", s.connect(1, venueHost), 1)
	})
}

type balanced struct {
	relayed
	isCheck bool
}

func (b *balanced) IsCheck() bool { return b.isCheck }

func TestDoorsAndChecksGetThroughABalancer(t *testing.T) {
	s := newSmallServer(2 * staffExcess)
	s.connectStaff(1)
	s.connect(100, crowdHost, http.StateActive)
	relay := func(host byte, isCheck bool) []*remote {
		conn := &balanced{relayed{remote: new(remote)}, isCheck}
		s.Note(conn, http.StateNew)
		conn.tell(&net.TCPAddr{IP: net.IPv4(192, 0, 2, host)})
		s.Note(conn, http.StateActive)
		return []*remote{conn.remote}
	}

	expectOpen(t, "a visitor", relay(crowdHost, false), 0)
	expectOpen(t, "a door", relay(venueHost, false), 1)
	expectOpen(t, "a health check", relay(crowdHost, true), 1)
	for range s.limits.Total {
		s.Note(&relayed{remote: new(remote)}, http.StateNew)
	}
	if len(s.open) > s.limits.Total {
		t.Errorf("%d are open, want at most %d", len(s.open), s.limits.Total)
	}
}
