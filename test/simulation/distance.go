package simulation

import (
	"time"

	"dems/test/faultnet"
)

// betweenCities is the link between distant servers. Its packets overtake each other.
var betweenCities = faultnet.Link{Delay: 5 * time.Millisecond, Jitter: 2 * time.Millisecond}

// spread puts the servers far apart until the faults end, if the seed ends in 5. Front ends then have several
// batches in flight.
func (s *simulation) spread() {
	if s.options.Seed%10 != 5 {
		return
	}

	s.logger.Info("the servers are far apart")
	s.distance = betweenCities
	s.Network.SetAll(s.distance)
}
