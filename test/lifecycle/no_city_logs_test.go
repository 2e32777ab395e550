package lifecycle

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/node/storage"
)

// withoutCityLogs is the set of nodes that have Config.NoCityLogs at their next start.
type withoutCityLogs map[cluster.NodeID]bool

func (w withoutCityLogs) configure(config *node.Config) {
	clockAhead(config)
	config.NoCityLogs = w[config.ID]
}

// These are the values for the last argument of restart.
const cityLogsOff, cityLogsOn = true, false

func (w withoutCityLogs) restart(s *scenario, id cluster.NodeID, without bool) {
	s.t.Helper()
	s.StopNode(id)
	w[id] = without
	s.StartNode(id)
	s.awaitHealth()
}

// logFiles returns the names in a node's folder of city logs.
func (s *scenario) logFiles(id cluster.NodeID) []string {
	names, _ := filepath.Glob(filepath.Join(s.Dir(id), storage.CityLogFolder, "*"))
	return names
}

// servedLog returns the log of the event's city as the front end gives it.
func (s *scenario) servedLog() (all []byte) {
	s.t.Helper()
	for next := uint64(0); ; {
		page, err := s.core.CityLog(s.t.Context(), event.ID.City, next)
		s.must(err)
		if len(page.Records) == 0 {
			return all
		}
		all, next = append(all, page.Records...), page.First+uint64(bytes.Count(page.Records, []byte{'\n'}))
	}
}

// awaitLogFile waits until a node's log file for the event's city equals want.
func (s *scenario) awaitLogFile(id cluster.NodeID, want []byte) {
	s.t.Helper()
	s.Eventually(string(id)+" has the city log", func(context.Context) error {
		got, err := os.ReadFile(s.CityLogPath(id, event.ID.City))
		if err == nil && !bytes.Equal(got, want) {
			return os.ErrInvalid
		}
		return err
	})
}

func TestClusterWithoutCityLogs(t *testing.T) {
	off := withoutCityLogs{"n1": true, "n2": true, "n3": true}
	runWithNodes(t, 3, off.configure, func(s *scenario) {
		s.sealSegments(3)
		s.corruptAndAwaitReplacement("n2")
		s.book(s.core)
		s.awaitProblems()
		time.Sleep(time.Second) // city logs are written in the background

		for _, id := range s.IDs() {
			if files := s.logFiles(id); len(files) > 0 {
				t.Errorf("%s has written %v", id, files)
			}
		}
		served := s.servedLog()
		if bookings := bytes.Count(served, []byte(`"op":"bookEvent"`)); bookings != s.booked {
			t.Errorf("the log has %d of %d bookings", bookings, s.booked)
		}
		if coverage := s.inspect(s.takeBackup()).Coverage; !coverage.IsWhole() || coverage.Segments != 3 {
			t.Errorf("a backup has %+v", coverage)
		}

		off.restart(s, "n2", cityLogsOn)
		s.awaitLogFile("n2", served)
	})
}

func TestCityLogsOffAndOnAgain(t *testing.T) {
	off := withoutCityLogs{}
	runWithNodes(t, 3, off.configure, func(s *scenario) {
		s.book(s.core)
		s.WaitEqual()
		before := s.servedLog()

		off.restart(s, "n3", cityLogsOff)
		s.sealSegments(3)
		s.awaitLogFile("n3", before)

		off.restart(s, "n3", cityLogsOn)
		s.WaitEqual()
		s.awaitLogFile("n3", s.servedLog())
		if strings.Contains(s.logged(), "a city log may have a gap") {
			t.Error("a node with whole logs warns")
		}
	})
}

func TestTrimWhileCityLogsAreOff(t *testing.T) {
	off := withoutCityLogs{"n3": true}
	runWithNodes(t, 3, off.configure, func(s *scenario) {
		before := s.servedLog()
		s.awaitLogFile("n2", before)
		off.restart(s, "n2", cityLogsOff)

		s.sealSegments(3)
		s.change(cluster.Change{Kind: cluster.TrimHistory, Before: day(2)})
		time.Sleep(3 * time.Second)                       // the nodes delete the files
		if kept := len(s.segmentFiles("n3")); kept != 1 { // the third segment begins at day(2)
			t.Errorf("the trim has left %d segments", kept)
		}

		says := func(id cluster.NodeID, text string) bool {
			return regexp.MustCompile(text + `.* on=` + string(id)).MatchString(s.logged())
		}
		for _, id := range s.IDs() {
			off.restart(s, id, cityLogsOn)
		}
		s.book(s.core)
		s.awaitLogFile("n2", slices.Concat(before, s.servedLog()))
		s.awaitLogFile("n3", s.servedLog())

		// n1 has written its logs throughout, n2 has paused during the trimmed records, and n3 has started after them.
		if says("n1", "a city log") || !says("n2", "a city log may have a gap") || !says("n3", "a city log may begin after") {
			t.Error("the nodes do not say what their logs lack")
		}
	})
}

// The city logs of level 1 are replicated data, so a node keeps them even if it writes no city logs.
func TestLevel1KeepsItsCityLogs(t *testing.T) {
	off := withoutCityLogs{"n3": true}
	runFromLevel1(t, 3, off.configure, func(s *scenario) {
		s.sealSegments(3)
		if kept, err := os.ReadFile(s.level1File("n3")); bytes.Count(kept, []byte("\n")) != 2 { // the event and a booking
			t.Errorf("the records of level 1 are %q: %v", kept, err)
		}
		if files := s.logFiles("n3"); len(files) > 0 {
			t.Errorf("after the raise the node has %v", files)
		}

		off.restart(s, "n3", cityLogsOn)
		s.WaitEqual()
		s.awaitLogFile("n3", s.servedLog())
	})
}
