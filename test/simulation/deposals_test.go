package simulation

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"

	"dems/test/testscale"
)

// playHealthy runs episode on a new cluster, and then checks the history as a seed does.
func playHealthy(t *testing.T, options Options, episode func(*testing.T, *simulation) error) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		awaitSeason(options.Seed)
		trace, handler := newTrace(slog.LevelInfo)
		s := newSimulation(t, options, handler)
		for _, id := range s.IDs() {
			s.StartNode(id)
		}

		err := s.forgetDeposals(t.Context())
		if err == nil {
			err = episode(t, s)
		}
		if checked := s.history.check(); err != nil || checked != nil {
			t.Errorf("%v; history: %v\n%s", err, checked, trace)
		}
		for _, id := range s.running() {
			s.kill(id)
		}
	})
}

// A seed draws one of about a hundred episodes, so the default seeds miss most of them. At the short scale, this test
// plays each fault without a crash, and each crash with one fault.
func TestFaultyLeaders(t *testing.T) {
	play := func(nodes int, episode badLeadership) {
		name := fmt.Sprintf("%d nodes/%s/%s/crash=%s/contagious=%t",
			nodes, episode.manner, episode.target, episode.casualty, episode.isContagious)
		t.Run(name, func(t *testing.T) {
			playHealthy(t, Options{Seed: plainSeed, Nodes: nodes}, func(t *testing.T, s *simulation) error {
				random := s.stream(leaderStream)
				episode.draw = random.Uint64()
				return s.leadBadly(t.Context(), random, episode)
			})
		})
	}

	for _, manner := range manners {
		for _, target := range targets {
			fault := leaderFault{manner: manner, target: target}
			play(3, badLeadership{leaderFault: fault})
			if !testscale.Full && fault != (leaderFault{manner: drops, target: orders}) {
				continue
			}

			play(5, badLeadership{leaderFault: fault, isContagious: target != verdicts})
			for _, casualty := range casualties {
				play(3, badLeadership{leaderFault: fault, casualty: casualty})
				play(5, badLeadership{leaderFault: fault, casualty: casualty})
			}
		}
	}
}

func TestSlanderedLeaderStays(t *testing.T) {
	for name, options := range map[string]Options{
		"three nodes": {Seed: plainSeed, Nodes: 3},
		"five nodes":  {Seed: plainSeed, Nodes: 5},
	} {
		t.Run(name, func(t *testing.T) {
			playHealthy(t, options, func(t *testing.T, s *simulation) error {
				return s.slanderLeader(t.Context(), s.stream(leaderStream), true)
			})
		})
	}
}
