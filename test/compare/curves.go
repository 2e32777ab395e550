package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// runCurves measures latency against throughput. Each cluster has the machine for itself, and every
// other round takes them in reverse order, so that a drift of the machine's speed favours none.
func runCurves(ctx context.Context, s settings, dir string, stdout, stderr io.Writer) error {
	if _, err := os.Stat(filepath.Dir(s.data)); err != nil {
		return fmt.Errorf("-data: %w", err)
	}
	p, err := treePrograms(ctx, s, dir, stderr)
	if err != nil {
		return err
	}

	c := &curves{programs: p, dataDir: filepath.Join(dir, "cluster")}
	clusters := []func(context.Context) error{c.threeNodes, c.fiveNodes, c.etcd}
	for round := range s.rounds {
		fmt.Fprintf(stderr, "round %d of %d\n", round+1, s.rounds)
		for _, measure := range clusters {
			if err := errors.Join(measure(ctx), os.RemoveAll(c.dataDir)); err != nil {
				return err
			}
		}
		slices.Reverse(clusters)
	}

	if err := savePoints(s.data, medianPoints(c.measured)); err != nil {
		return err
	}
	return presentCurves(s.data, stdout)
}

// presentCurves draws a file of points into an SVG file beside it, and prints their table.
func presentCurves(data string, stdout io.Writer) error {
	points, err := loadPoints(data)
	if err != nil {
		return err
	}

	picture, err := drawCurves(points)
	if err != nil {
		return err
	}
	if err := os.WriteFile(strings.TrimSuffix(data, filepath.Ext(data))+".svg", picture, 0o644); err != nil {
		return err
	}
	return writePoints(stdout, points)
}

// curves collects the points of all rounds.
type curves struct {
	*programs
	dataDir  string // of the cluster whose turn it is
	measured []point
}

// threeNodes measures one cluster twice: as it is, and with its nodes far apart.
func (c *curves) threeNodes(ctx context.Context) error {
	return c.withDEMS(ctx, c.dataDir, 3, func(url string) error {
		if err := c.sweep(ctx, url, "DEMS, 3 nodes"); err != nil {
			return err
		}
		if err := c.separate(ctx, url, 3); err != nil {
			return err
		}

		first, roundTrip := len(c.measured), milliseconds(c.roundTrip)
		if err := c.sweep(ctx, url, fmt.Sprintf("DEMS, 3 nodes, %g ms round trip", roundTrip)); err != nil {
			return err
		}
		if fastest := c.measured[first].p50; fastest < roundTrip {
			return fmt.Errorf("a booking took %.1f ms, less than a round trip: the delay was not in force", fastest)
		}
		return nil
	})
}

func (c *curves) fiveNodes(ctx context.Context) error {
	return c.withDEMS(ctx, c.dataDir, 5, func(url string) error { return c.sweep(ctx, url, "DEMS, 5 nodes") })
}

// sweep measures a DEMS cluster with each number of connections. Like those in etcd, the events stay.
func (c *curves) sweep(ctx context.Context, url, system string) error {
	fmt.Fprintln(c.stderr, system)

	for _, connections := range c.points {
		got, err := c.bench(ctx, url, "--keep", "--events", strconv.Itoa(c.events),
			"--connections", strconv.Itoa(connections))
		if err != nil {
			return fmt.Errorf("%s: %w", system, err)
		}
		c.measured = append(c.measured, point{system, connections, got.Rate, got.Latency.P50, got.Latency.P99})
	}
	return nil
}

// separate puts each node into a city of its own, and the front end into that of the leader.
func (c *curves) separate(ctx context.Context, url string, nodes int) error {
	var status struct {
		Leader string `json:"leader"`
	}
	if err := c.demsctl(ctx, url, &status, "cluster", "status"); err != nil {
		return err
	}
	if status.Leader == "" {
		return errors.New("the cluster has no leader")
	}

	delay := (c.roundTrip / 2).String()
	for node, peers := range distantPeers(nodeNames(nodes), status.Leader) {
		err := c.demsctl(ctx, url, nil, "fault", node, "latency", "--delay", delay, "--peers", strings.Join(peers, ","))
		if err != nil {
			return err
		}
	}
	return nil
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

// etcd measures an etcd cluster with each number of connections.
func (c *curves) etcd(ctx context.Context) (err error) {
	const system = "etcd, 3 nodes"
	fmt.Fprintln(c.stderr, system)

	if err := os.MkdirAll(c.dataDir, 0o700); err != nil {
		return err
	}
	cluster, err := startCluster(ctx, c.dataDir, c.stderr)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.stop()) }()

	for _, connections := range c.points {
		name := strconv.Itoa(connections) // each load has keys of its own
		l := load{name: name, events: c.events, settings: c.settings, endpoints: cluster.endpoints()}
		l.settings.connections = connections
		got, err := l.run(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", system, err)
		}

		fmt.Fprintf(c.stderr, "  %d connections: %.0f/s, p50 %.1f ms, p99 %.1f ms\n",
			connections, got.Rate, got.LatencyMs50, got.LatencyMs99)
		c.measured = append(c.measured, point{system, connections, got.Rate, got.LatencyMs50, got.LatencyMs99})
	}
	return nil
}
