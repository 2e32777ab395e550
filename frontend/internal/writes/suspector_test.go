package writes

import (
	"testing"
	"testing/synctest"
	"time"
)

// A leader is suspected of having failed if it takes twice as long as its slowest recent answer, within MinDeadline and
// MaxDeadline. Without a recent answer, FirstDeadline applies.
func TestLeadersDeadline(t *testing.T) {
	const recentWindow = 2500 * time.Millisecond // quorum.Slowest remembers the answers of this window and the previous one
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
		want(80 * time.Millisecond) // twice the slowest recent answer
		time.Sleep(recentWindow)
		s.answered(25 * time.Millisecond)
		want(80 * time.Millisecond) // the slow answer is still recent
		time.Sleep(recentWindow)
		want(50 * time.Millisecond) // only the answer of 25 ms is still recent
		s.answered(time.Minute)
		want(MaxDeadline)
		time.Sleep(2 * recentWindow)
		want(FirstDeadline)
	})
}
