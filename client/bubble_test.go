package client_test

import (
	"testing"
	"testing/synctest"

	"dems/test/fakecluster"
)

// inBubble runs a test in virtual time, so that a timeout expires only when the client and the
// front ends all wait. The system's client is of no use afterwards.
func (s *system) inBubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s.config.RoundTripper = fakecluster.PipesTo(t, s.frontEnds...)
		s.Client = newClient(t, s.config)
		test(t)
	})
}
