package lifecycle

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/trouble"
	"dems/node"
)

// wholeLog is the offset at which the log begins.
const wholeLog = 0

// linesOf returns the lines that server has logged from offset on, and that have all of parts.
func (s *scenario) linesOf(server string, offset int, parts ...string) (lines []string) {
	for line := range strings.Lines(s.logged()[offset:]) {
		line = strings.TrimSpace(line) + " " // so that " key=value " also matches at the end
		lacks := func(part string) bool { return !strings.Contains(line, part) }
		if !lacks(" on="+server+" ") && !slices.ContainsFunc(parts, lacks) {
			lines = append(lines, line)
		}
	}
	return lines
}

// wantLines checks that linesOf finds exactly want lines, and returns them.
func (s *scenario) wantLines(want int, server string, offset int, parts ...string) []string {
	s.t.Helper()
	lines := s.linesOf(server, offset, parts...)
	if len(lines) != want {
		s.t.Fatalf("%s has logged %d lines with %q, want %d:\n%s", server, len(lines), parts, want, strings.Join(lines, "\n"))
	}
	return lines
}

var loggedDuration = regexp.MustCompile(` duration=(\S+)`)

func durationIn(line string) time.Duration {
	found := loggedDuration.FindStringSubmatch(line)
	if found == nil {
		return 0
	}
	duration, _ := time.ParseDuration(found[1])
	return duration
}

func TestLostMajorityIsLogged(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		const outage = 90 * time.Second
		survivor := s.WaitLeader()
		others := slices.DeleteFunc(s.IDs(), func(id cluster.NodeID) bool { return id == survivor })
		servers := []string{string(survivor), "fe1"}

		s.KillNode(others[0])
		time.Sleep(10 * time.Second) // long enough to notice; two nodes are still a majority
		for _, server := range servers {
			s.wantLines(0, server, wholeLog, "level=ERROR")
		}

		began := len(s.logged())
		s.KillNode(others[1])
		time.Sleep(outage)
		for _, server := range servers {
			s.wantLines(2, server, began, "level=ERROR", " reachable=1 ", " needed=2 ") // at once, and after a minute
			s.wantLines(0, server, began, "--nodes")                                    // that flag is correct, so no line may blame it
			if lines := s.linesOf(server, began); len(lines) > 16 {                     // two rounds of a few lines about each node
				s.t.Errorf("%s floods its log:\n%s", server, strings.Join(lines, ""))
			}
		}

		ended := len(s.logged())
		s.StartNode(others[1])
		time.Sleep(10 * time.Second)
		s.book(s.core)
		for _, server := range servers {
			line := s.wantLines(1, server, ended, "level=INFO", "majority", " duration=")[0]
			if logged := durationIn(line); (logged - outage).Abs() > 5*time.Second {
				s.t.Errorf("%s, want a duration of about %v", line, outage)
			}
		}
	})
}

// A conviction is logged as a warning and not as an error, because the cluster repairs itself.
func TestConvictionIsLogged(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		leader, wrong := s.WaitLeader(), cluster.NodeID("n3")
		if leader == wrong {
			wrong = "n2"
		}
		stop := s.keepBooking()
		s.corruptAndAwaitReplacement(wrong)
		stop()
		time.Sleep(3 * time.Second) // the servers log the end of the replacement

		of := " of=" + string(wrong) + ".1 " // the node's first incarnation
		s.wantLines(1, string(leader), wholeLog, "level=WARN", "topic=conviction", of)
		s.wantLines(1, string(leader), wholeLog, "level=INFO", "topic=replacement", of, " duration=")
		s.wantLines(1, "fe1", wholeLog, "level=INFO", " nodeID="+string(wrong), " incarnation=2 ")
		s.wantLines(0, string(leader), wholeLog, "level=ERROR")
	})
}

// A convicted leader that does not step down still responds, so neither the log nor an incident may call it silent.
func TestConvictedLeaderIsNotCalledSilent(t *testing.T) {
	delayHandover := func(config *node.Config) {
		config.Failpoint = func(step string) {
			if step == "hand-over" {
				time.Sleep(10 * time.Second)
			}
		}
	}
	runWithNodes(t, 3, delayHandover, func(s *scenario) {
		leader := s.WaitLeader()
		began := len(s.logged())
		stop := s.keepBooking()
		s.corruptAndAwaitReplacement(leader)
		stop()

		logged := s.logged()[began:]
		if !strings.Contains(logged, "the leader was convicted, and another node") || strings.Contains(logged, "stopped responding") {
			s.t.Errorf("the election is not explained by the conviction:\n%s", logged)
		}
		incidents, err := s.core.Incidents(s.t.Context(), 0)
		if err != nil || slices.ContainsFunc(incidents, func(i cluster.Incident) bool { return i.Kind == cluster.SuspicionIncident }) {
			s.t.Errorf("the incidents are %+v (%v), want no suspicion", incidents, err)
		}
	})
}

func TestClearedFaultsAreNoWarning(t *testing.T) {
	runWithNodes(t, 1, nil, func(s *scenario) {
		before := len(s.logged())
		s.Inject("n1", cluster.NoFault)
		s.wantLines(1, "n1", before, "level=INFO", "drill")
		s.wantLines(0, "n1", before, "level=WARN")
	})
}

// A node turns faulty while it joins a cluster of one, where it can be neither outvoted nor replaced. The log and the
// cluster status must advise removing it, and that advice must work.
func TestFaultySecondNode(t *testing.T) {
	advisedRemoval := regexp.MustCompile(`demsctl cluster remove (\w+) --yes`)

	for name, makeFaulty := range map[string]func(s *scenario){
		"wrong state": func(s *scenario) {
			s.Inject("n2", cluster.WrongState)
			s.book(s.core)
		},
		"convicted as stuck": func(s *scenario) {
			entry := cluster.Entry{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{
				Node: "n2", Incarnation: 1, By: "n1", Automatic: true, Time: time.Now(), Cause: "it is stuck",
			}}
			if _, err := s.Node("n1").Propose(s.t.Context(), cluster.AppendEntry(nil, &entry)); err != nil {
				s.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			slow, isAdded := slowStep("nonvoter-added")
			runWithNodes(t, 1, slow, func(s *scenario) {
				s.Place("n2", "n2:7000")
				s.change(putNode("n2", "n2:7000"))
				s.StartNode("n2")
				s.awaitNode("n2", "is a nonvoter", func(cluster.NodeView) bool { return isAdded() })
				s.WaitReady("n2")

				began := len(s.logged())
				makeFaulty(s)
				time.Sleep(50 * time.Second) // less than the minute after which an error is logged again
				s.book(s.core)
				if lines := s.linesOf("n1", began); len(lines) > 2 { // one may be the step that takes a convicted node out
					s.t.Errorf("the leader floods its log:\n%s", strings.Join(lines, "\n"))
				}

				advice := advisedRemoval.FindStringSubmatch(s.wantLines(1, "n1", began, "level=ERROR", " of=n2 ")[0])
				if advice == nil {
					s.t.Fatal("the line advises no removal")
				}
				status := s.core.Status(s.t.Context())
				if !status.Problems.Has(cluster.CannotJoin) || !strings.Contains(status.Problems.String(), advice[0]) ||
					trouble.Words(status) == nil || strings.Contains(fmt.Sprint(status), "cluster replace") {
					s.t.Errorf("the status does not give the log's advice, or is no trouble: %+v", status)
				}

				s.remove(cluster.NodeID(advice[1]))
				time.Sleep(2 * time.Second) // the front end polls the node again
				if problems := s.core.Status(s.t.Context()).Problems; problems.Has(cluster.CannotJoin) {
					s.t.Errorf("after the removal: %s", problems)
				}
				s.add("n3")
				s.book(s.core)
				s.wantLines(1, "n1", began, "level=INFO", "second node", " duration=") // reports that the problem is over
			})
		})
	}
}
