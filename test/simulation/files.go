package simulation

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/stored/segment"
	"dems/node/storage"
)

// trim has the operator drop the history before some time of the run.
func (o *office) trim(ctx context.Context, random *rand.Rand) {
	before := time.Now().Add(-upTo(random, 3*time.Second))
	_ = o.change(ctx, "trim the history", cluster.Change{Kind: cluster.TrimHistory, Before: before})
}

// rotateLogs renames, truncates or deletes the city logs of all nodes that are past level 1, as logrotate does.
func (o *office) rotateLogs(random *rand.Rand) {
	rotate := []func(string) error{
		os.Remove,
		func(path string) error { return os.Rename(path, path+".1") },
		func(path string) error { return os.Truncate(path, 0) },
	}[random.IntN(3)]

	for _, id := range o.running() {
		if o.Node(id).History().Raised == 0 {
			continue
		}

		for _, city := range dems.DefaultCities() {
			path := o.CityLogPath(id, city.City)
			if !isLevel1Log(path) && rotate(path) == nil {
				o.rotated = true
				o.logger.Info("city logs are rotated")
			}
		}
	}
}

// isLevel1Log reports whether a city log still has the records of level 1. A node moves it a moment
// after the raise, and its index last.
func isLevel1Log(path string) bool {
	_, err := os.Stat(strings.TrimSuffix(path, ".log") + ".index")
	return err == nil
}

// segmentFiles returns the files of segments in a node's folder whose names begin with a prefix.
func (s *simulation) segmentFiles(id cluster.NodeID, prefix string) []string {
	paths, _ := filepath.Glob(filepath.Join(s.Dir(id), storage.HistoryFolder, prefix+"*.zst")) // the pattern is valid
	return paths
}

// intactFile returns a node's file of a segment, or "" if it has no intact one.
func (s *simulation) intactFile(id cluster.NodeID, of cluster.Segment) string {
	for _, path := range s.segmentFiles(id, fmt.Sprintf("%010d-", of.Number)) {
		packed, _ := os.ReadFile(path) // nothing is no segment
		if _, err := segment.Unpack(packed, of); err == nil {
			return path
		}
	}
	return ""
}

// damageSegment deletes or alters a segment on one node, if two other nodes that stay have it. The
// altered file is well-formed, so only the digest tells.
func (o *office) damageSegment(random *rand.Rand) {
	sealed := o.history.kept().Sealed
	if len(sealed) == 0 || !slices.Contains(o.IDs(), o.damaged) {
		return
	}

	chosen := sealed[random.IntN(len(sealed))]
	others := slices.DeleteFunc(o.staying(), func(id cluster.NodeID) bool {
		return id == o.damaged || o.intactFile(id, chosen) == ""
	})
	path := o.intactFile(o.damaged, chosen)
	if len(others) < 2 || path == "" {
		return
	}

	if random.IntN(2) == 0 {
		o.logger.Info("a segment is damaged", "node", o.damaged, "deleted", chosen.Number, "error", os.Remove(path))
		return
	}

	packed, _ := os.ReadFile(path) // the node may have just dropped it
	if facts, err := segment.Unpack(packed, chosen); err == nil {
		altered := segment.Pack(bytes.ReplaceAll(facts, []byte("🎟"), []byte("🎫")))
		err = os.WriteFile(path, altered, 0o600)
		o.logger.Info("a segment is damaged", "node", o.damaged, "altered", chosen.Number, "error", err)
	}
}

// checkServed asks the damaged node for every segment. It may lack one, but must not send a wrong one.
func (o *office) checkServed(ctx context.Context) error {
	if !slices.Contains(o.running(), o.damaged) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	for _, sealed := range o.history.kept().Sealed {
		packed, err := o.Replica(o.damaged).Segment(ctx, sealed.Number)
		if err != nil {
			continue
		}
		if _, err := segment.Unpack(packed, sealed); err != nil {
			return fmt.Errorf("%s sends segment %d: %w", o.damaged, sealed.Number, err)
		}
	}
	return nil
}

// checkHistory checks that every node comes to have the history and the city logs, and that a front end
// gives the logs.
func (o *office) checkHistory(ctx context.Context) error {
	if err := o.probe(ctx); err != nil { // a rotated log gets a record
		return err
	}

	if err := cmp.Or(o.awaitFiles(o.examineSegments), o.awaitFiles(o.examineLogs)); err != nil {
		return err
	}

	for _, city := range dems.DefaultCities() {
		if err := o.checkCityLog(ctx, (*o.cores.Load())[0], city.City); err != nil {
			return fmt.Errorf("the log of %s: %w", city.City, err)
		}
	}
	return nil
}

// awaitFiles waits until examine finds nothing wrong with any running node. Otherwise it returns its error.
func (s *simulation) awaitFiles(examine func(cluster.NodeID) error) (problem error) {
	s.await(RecoveryTime, faultInterval, func() bool {
		return !slices.ContainsFunc(s.running(), func(id cluster.NodeID) bool {
			problem = examine(id)
			return problem != nil
		})
	})
	return problem
}

// examineSegments returns an error unless a node has exactly the kept segments.
func (s *simulation) examineSegments(id cluster.NodeID) error {
	kept := s.history.kept()
	for _, sealed := range kept.Sealed {
		if s.intactFile(id, sealed) == "" {
			return fmt.Errorf("%s has no intact file of segment %d", id, sealed.Number)
		}
	}
	if files := s.segmentFiles(id, ""); len(files) != len(kept.Sealed) {
		return fmt.Errorf("%s has %d files for %d segments", id, len(files), len(kept.Sealed))
	}
	return nil
}

// examineLogs returns an error unless a node's city logs have the records that rotation and trims have left.
func (o *office) examineLogs(id cluster.NodeID) error {
	kept := o.history.kept()
	for _, city := range dems.DefaultCities() {
		text, _ := os.ReadFile(o.CityLogPath(id, city.City)) // a log without records has no file
		got, want := slices.Collect(bytes.Lines(text)), o.history.cityLog(city.City)

		isProbed := city.City == testEvent(0).ID.City
		switch {
		case !o.rotated && !isTrimmed(&kept) && len(got) != len(want), isProbed && len(got) == 0:
			return fmt.Errorf("%s has %d of %d records of %s", id, len(got), len(want), city.City)
		case !isExcerpt(got, want):
			return fmt.Errorf("%s has records of %s that the log does not give in that order", id, city.City)
		case isProbed && !bytes.Equal(got[len(got)-1], want[len(want)-1]):
			return fmt.Errorf("%s lacks the last record of %s", id, city.City)
		}
	}
	return nil
}

func isTrimmed(h *cluster.History) bool {
	return h.FirstKept() > 1 || slices.ContainsFunc(h.Level1, func(log cluster.Level1Log) bool { return log.Gone })
}

// isExcerpt reports whether some records are among all, in their order and no more often.
func isExcerpt(some, all [][]byte) bool {
	for _, record := range all {
		if len(some) > 0 && bytes.Equal(some[0], record) {
			some = some[1:]
		}
	}
	return len(some) == 0
}

// checkCityLog reads a city's log from a front end. Only a trim may have taken records.
func (o *office) checkCityLog(ctx context.Context, core *frontend.Core, city dems.City) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	kept, total := o.history.kept(), uint64(len(o.history.cityLog(city)))
	oldest := append(slices.Clone(kept.Sealed), kept.Open)[0].City(city).First

	for next := uint64(0); next < total; {
		got, err := core.CityLog(ctx, city, next)
		records, want := slices.Collect(bytes.Lines(got.Records)), o.history.cityLog(city)
		switch end := got.First + uint64(len(records)); {
		case err != nil:
			return err
		case got.First != next && (got.First != oldest || !isTrimmed(&kept)), end <= next, end > uint64(len(want)):
			return fmt.Errorf("the page from record %d of %d has those from %d to %d", next, total, got.First, end)
		}

		for i, record := range records {
			if number := got.First + uint64(i); !bytes.Equal(record, want[number]) {
				return fmt.Errorf("record %d is %s instead of %s", number, record, want[number])
			}
		}
		next = got.First + uint64(len(records))
	}
	return nil
}
