package writes

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLeadersDeadline(t *testing.T) {
	const recentWindow = 2500 * time.Millisecond // how long quorum.Slowest remembers a response
	synctest.Test(t, func(t *testing.T) {
		s := &suspector{}
		want := func(deadline time.Duration) {
			t.Helper()
			if got := s.deadline(); got != deadline {
				t.Errorf("got %v, want %v", got, deadline)
			}
		}
		want(FirstDeadline)
		s.answered(time.Millisecond)
		want(MinDeadline)
		s.answered(40 * time.Millisecond)
		s.answered(20 * time.Millisecond)
		want(80 * time.Millisecond)
		time.Sleep(recentWindow)
		s.answered(25 * time.Millisecond)
		want(80 * time.Millisecond) // the slow answer is still recent
		time.Sleep(recentWindow)
		want(50 * time.Millisecond)
		s.answered(time.Minute)
		want(MaxDeadline)
		time.Sleep(2 * recentWindow)
		want(FirstDeadline)
	})
}
