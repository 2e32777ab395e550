package host

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dems"
	"dems/access"
	"dems/client"
	"dems/cluster"
	"dems/cmd/demsd/internal/production"
	"dems/internal/program/input"
	"dems/test/fakecluster"
)

// fakeServer is a machine on which a test runs the steps of a setup that start and prepare the cluster. Its systemctl
// does nothing, and its cluster is a fake. The city is TOR, which has a zone before anything is applied.
type fakeServer struct {
	*Host
	t   *testing.T
	url string // of the front end
}

func newFakeServer(t *testing.T) *fakeServer {
	s := &fakeServer{Host: &Host{Root: t.TempDir(), Out: io.Discard}, t: t}
	for _, dir := range []string{"/usr/bin", authorityDir, pkiDir, filepath.Dir(membersFile), dataDir} {
		s.must(os.MkdirAll(s.Root+dir, 0o700))
	}
	s.must(os.WriteFile(s.Root+"/usr/bin/systemctl", []byte("#!/bin/sh\n"), 0o700))
	s.must(access.CreateKey(s.Root+authorityDir, s.Root+pkiDir, "tokens"))
	s.newCluster()
	return s
}

func (s *fakeServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// newCluster gives the server an empty data directory, and a cluster with the default settings.
func (s *fakeServer) newCluster() {
	s.must(os.RemoveAll(s.Root + dataDir + "/node.json"))
	fake, frontEnd := fakecluster.New(s.t)
	_, err := fake.Change(s.t.Context(), cluster.Change{Kind: cluster.Raise})
	s.must(err)
	s.url = frontEnd.URL
}

// markData writes node.json as a node does, with more fields if any are given.
func (s *fakeServer) markData(more string) error {
	marker := fmt.Appendf(nil, `{"format":%d,"id":"n1","incarnation":1,"cities":"TOR=Toronto"%s}`, cluster.MaxLevel, more)
	return os.WriteFile(s.Root+dataDir+"/node.json", marker, 0o600)
}

// setUp runs the steps. If isInterrupted, it stops as soon as the node has created its data.
func (s *fakeServer) setUp(isInterrupted bool) {
	s.t.Helper()
	found, err := s.readConfig()
	s.must(err)
	city, _ := dems.ParseCities("TOR=Toronto")
	options := Options{Cities: production.Cities{{NamedCity: city[0], Zone: "UTC"}}}
	run := &setup{Host: s.Host, Options: options, found: found, isEmpty: !holdsCluster(s.Root + dataDir)}
	run.wanted = &config{frontEnd: input.EnvFile("DEMSD_URL=" + s.url + "\n"), client: cmp.Or(found.client, "DEMS_KEY=key\n")}

	s.AskNode = func(context.Context, string, string, string) error {
		if run.isEmpty {
			return s.markData("")
		}
		return nil
	}
	s.must(run.start(s.t.Context()))
	if !isInterrupted {
		s.must(run.prepareCluster(s.t.Context()))
	}
}

func (s *fakeServer) hasProductionSettings() bool {
	api, err := client.New(client.Config{Endpoints: []string{s.url}})
	s.must(err)
	defer api.Close()
	settings, err := api.Settings(s.t.Context())
	s.must(err)
	return settings.ClosesWhenOver() && settings.ClosesAtEnd()
}

func (s *fakeServer) turnOffCloseWhenOver() {
	api, err := client.New(client.Config{Endpoints: []string{s.url}})
	s.must(err)
	defer api.Close()
	_, err = api.PutCloseWhenOver(s.t.Context(), false)
	s.must(err)
}

// An event with a short ID can't be postponed.
func TestAdvisedImportGivesCustomIDs(t *testing.T) {
	var summary strings.Builder
	s := newFakeServer(t)
	s.Out = &summary
	manager, _ := dems.ParseUserID("TORM0001")
	run := &setup{Host: s.Host, Options: Options{Manager: manager}, found: &config{}, wanted: &config{}, isEmpty: true}
	s.must(run.printSummary())

	if !regexp.MustCompile(`demsctl .* import .*--ids own`).MatchString(summary.String()) {
		t.Errorf("got %q, want an import command with --ids own", &summary)
	}
}

func TestOnlyNewClusterGetsProductionSettings(t *testing.T) {
	const finished, interrupted = false, true
	for name, test := range map[string]struct {
		before func(*fakeServer)
		want   bool
	}{
		"first setup":       {func(*fakeServer) {}, true},
		"interrupted setup": {func(s *fakeServer) { s.setUp(interrupted) }, true},
		"start over": {func(s *fakeServer) {
			s.setUp(finished)
			s.newCluster()
		}, true},
		"interrupted start over": {func(s *fakeServer) {
			s.setUp(finished)
			s.newCluster()
			s.setUp(interrupted)
		}, true},
		"second setup": {func(s *fakeServer) {
			s.setUp(finished)
			s.turnOffCloseWhenOver()
		}, false},
		"purged package": {func(s *fakeServer) {
			s.setUp(finished)
			s.turnOffCloseWhenOver()
			s.must(os.Remove(s.Root + clientConf))
		}, false},
		"restore after an interrupted setup": {func(s *fakeServer) {
			s.setUp(interrupted)
			s.must(s.markData(`,"backup":{"index":7}`))
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFakeServer(t)
			test.before(s)
			s.setUp(finished)
			if got := s.hasProductionSettings(); got != test.want {
				t.Errorf("the cluster has the production settings: %t, want %t", got, test.want)
			}
		})
	}
}
