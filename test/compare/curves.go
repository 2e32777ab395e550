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
	"time"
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
	clusters := []func(context.Context) error{c.threeNodes, c.fiveNodes, c.etcd, c.farEtcd}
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

		return c.separate(ctx, url, func() error {
			first := len(c.measured)
			if err := c.sweep(ctx, url, c.far("DEMS, 3 nodes")); err != nil {
				return err
			}
			return c.checkFar(c.measured[first].p50)
		})
	})
}

// far names a system whose nodes are far apart.
func (c *curves) far(system string) string {
	return fmt.Sprintf("%s, %g ms round trip", system, milliseconds(c.roundTrip))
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

const etcdName = "etcd, 3 nodes"

func (c *curves) etcd(ctx context.Context) error {
	return c.withEtcd(ctx, 0, func(etcd *cluster) error { return c.sweepEtcd(ctx, etcd.endpoints(), etcdName) })
}

// farEtcd measures members that are far apart. All clients ask the leader, and are beside it.
func (c *curves) farEtcd(ctx context.Context) error {
	return c.withEtcd(ctx, c.roundTrip/2, func(etcd *cluster) error {
		leader, err := etcd.awaitLeader(ctx)
		if err != nil {
			return err
		}

		first := len(c.measured)
		if err := c.sweepEtcd(ctx, []string{leader.client}, c.far(etcdName)); err != nil {
			return err
		}

		last, err := etcd.awaitLeader(ctx)
		if err == nil && last != leader {
			err = errors.New("etcd's leader has changed; the machine may be busy")
		}
		return errors.Join(err, c.checkFar(c.measured[first].p50))
	})
}

// withEtcd runs an etcd cluster with a delay between its members while use runs.
func (c *curves) withEtcd(ctx context.Context, delay time.Duration, use func(*cluster) error) error {
	if err := os.MkdirAll(c.dataDir, 0o700); err != nil {
		return err
	}
	etcd, err := startCluster(ctx, c.dataDir, delay, c.stderr)
	if err != nil {
		return err
	}

	err = use(etcd)
	return errors.Join(err, etcd.stop())
}

// sweepEtcd measures an etcd cluster with each number of connections.
func (c *curves) sweepEtcd(ctx context.Context, endpoints []string, system string) error {
	fmt.Fprintln(c.stderr, system)

	for _, connections := range c.points {
		name := strconv.Itoa(connections) // each load has keys of its own
		l := load{name: name, events: c.events, settings: c.settings, endpoints: endpoints}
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
