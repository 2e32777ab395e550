package testcluster

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"dems"
	"dems/cluster"
	"dems/node/storage"
)

// CityLog returns all level-1 records of a city on a node.
func CityLog(ctx context.Context, from cluster.Replica, city dems.City) ([]byte, error) {
	var all []byte
	for {
		page, err := from.CityLog(ctx, city, uint64(bytes.Count(all, []byte{'\n'})), 1<<20)
		if err != nil || len(page.Records) == 0 {
			return all, err
		}
		all = append(all, page.Records...)
	}
}

// CityLogPath returns the file of a city's log on a node.
func (c *Cluster) CityLogPath(id cluster.NodeID, city dems.City) string {
	return filepath.Join(c.Dir(id), storage.CityLogFolder, city.String()+".log")
}

// ReadCityLog returns a running node's log of a city. From level 2 on that is the file, and an error
// until it has the last record of the node's history.
func (c *Cluster) ReadCityLog(ctx context.Context, id cluster.NodeID, city dems.City) ([]byte, error) {
	history := c.Node(id).History()
	if history.Raised == 0 {
		return CityLog(ctx, c.Node(id), city)
	}

	records, err := os.ReadFile(c.CityLogPath(id, city))
	if err != nil {
		return nil, err
	}

	total := history.Open.City(city).First + history.Open.City(city).Records
	if lines := bytes.Count(records, []byte{'\n'}); uint64(lines) != total && !isTrimmed(&history) {
		return nil, fmt.Errorf("the log of %s has %d of %d records", city, lines, total)
	}
	return records, nil
}

func isTrimmed(history *cluster.History) bool {
	return history.FirstKept() > 1 || slices.ContainsFunc(history.Level1, func(log cluster.Level1Log) bool {
		return log.Gone
	})
}

// equalLogs compares the city logs of all running nodes. After a trim, a node that came later has only
// the end of the others' logs.
func (c *Cluster) equalLogs(ctx context.Context) error {
	cities, mayBeShorter := dems.DefaultCities(), false
	for id := range c.members {
		if present, err := dems.ParseCities(c.Status(id).Topology.Cities); err == nil { // none at level 1
			cities = present
		}

		history := c.Node(id).History()
		mayBeShorter = isTrimmed(&history)
	}

	for _, named := range cities {
		var logs [][]byte
		for id := range c.members {
			records, err := c.ReadCityLog(ctx, id, named.City)
			if err != nil {
				return fmt.Errorf("%s: %w", id, err)
			}
			logs = append(logs, records)
		}

		slices.SortFunc(logs, func(a, b []byte) int { return len(a) - len(b) })
		for i := 1; i < len(logs); i++ {
			if !bytes.HasSuffix(logs[i], logs[i-1]) || !mayBeShorter && len(logs[i]) != len(logs[i-1]) {
				return fmt.Errorf("different logs of %s", named.City)
			}
		}
	}
	return nil
}
