package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// separate puts each node into a city of its own, and the front end into that of the leader, while use runs. It
// fails if the leader has changed meanwhile, because the front end was then far from it.
func (p *programs) separate(ctx context.Context, url string, use func() error) error {
	leader, err := p.leader(ctx, url)
	if err != nil {
		return err
	}

	delay := (p.roundTrip / 2).String()
	for node, peers := range distantPeers(nodeNames(members), leader) {
		err := p.demsctl(ctx, url, nil, "fault", node, "latency", "--delay", delay, "--peers", strings.Join(peers, ","))
		if err != nil {
			return err
		}
	}
	if err := use(); err != nil {
		return err
	}

	last, err := p.leader(ctx, url)
	if err == nil && last != leader {
		err = fmt.Errorf("the leader has changed from %s to %s; the machine may be busy", leader, last)
	}
	return err
}

func (p *programs) leader(ctx context.Context, url string) (string, error) {
	var status struct {
		Leader string `json:"leader"`
	}
	err := p.demsctl(ctx, url, &status, "cluster", "status")
	if err == nil && status.Leader == "" {
		err = errors.New("the cluster has no leader")
	}
	return status.Leader, err
}

// distantPeers returns the peers whose datagrams each follower delays, in both directions. It names
// each link once, except that between the leader and the front end.
func distantPeers(nodes []string, leader string) map[string][]string {
	peers, placed := make(map[string][]string), []string{"frontends", leader}
	for _, node := range nodes {
		if node != leader {
			peers[node] = slices.Clone(placed)
			placed = append(placed, node)
		}
	}
	return peers
}

// checkFar fails if the median booking, in milliseconds, was too fast for distant nodes.
func (s *settings) checkFar(p50 float64) error {
	if p50 < milliseconds(s.roundTrip) {
		return fmt.Errorf("a booking took %.1f ms, less than a round trip: the delay was not in force", p50)
	}
	return nil
}
