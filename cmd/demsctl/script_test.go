package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"dems"
	"dems/cluster"
	"dems/test/fakecluster"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"demsctl": main})
}

// TestScripts runs demsctl against front ends in this process. Each script has its own cluster. Its
// environment has the URLs of three front ends, URL1, URL2 and URL3, the URL of a dead one, DEAD,
// and DEMS_ENDPOINTS=$URL1.
func TestScripts(t *testing.T) {
	deadline, _ := t.Deadline()
	testscript.RunT(scriptT{t}, testscript.Params{
		Deadline:            deadline,
		Dir:                 "testdata",
		Setup:               startSystem,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"ctl":      runHere,
			"timed":    runTimed,
			"main":     runMain,
			"terminal": runAtTerminal,
			"fault":    fault,
			"fail":     fail,
			"report":   reportIncident,
			"injected": wantInjected,
			"requests": wantRequests,
			"onekey":   wantOneKey,
			"json":     wantJSON,
			"killed":   killDuringRequest,
			"truncate": truncateFile,
		},
	})
}

// scriptT gives a script access to its *testing.T, which synctest needs.
type scriptT struct{ *testing.T }

func (t scriptT) Run(name string, script func(testscript.T)) {
	t.T.Run(name, func(t *testing.T) { script(scriptT{t}) })
}

func (scriptT) Verbose() bool { return testing.Verbose() }

// system is the cluster of a script.
type system struct {
	t         *testing.T
	cluster   *fakecluster.Cluster
	frontEnds []*fakecluster.FrontEnd
}

type systemKey struct{}

func startSystem(env *testscript.Env) error {
	cluster, err := fakecluster.NewCluster()
	if err != nil {
		return err
	}
	s := &system{t: env.T().(scriptT).T, cluster: cluster}
	for number := 1; number <= 3; number++ {
		frontEnd, err := fakecluster.Start(cluster, "fe"+strconv.Itoa(number))
		if err != nil {
			return err
		}
		env.Defer(frontEnd.Close)
		env.Setenv("URL"+strconv.Itoa(number), frontEnd.URL)
		s.frontEnds = append(s.frontEnds, frontEnd)
	}
	env.Setenv("DEAD", "http://127.0.0.1:1") // no listener gets this port by chance
	env.Setenv("DEMS_ENDPOINTS", s.frontEnds[0].URL)
	env.Setenv("DEMS_LOG_DIR", filepath.Join(env.WorkDir, "logs"))
	env.Values[systemKey{}] = s
	return nil
}

func systemOf(ts *testscript.TestScript) *system { return ts.Value(systemKey{}).(*system) }

// truncateFile is "truncate FILE BYTES".
func truncateFile(ts *testscript.TestScript, negated bool, arguments []string) {
	if negated || len(arguments) != 2 {
		ts.Fatalf("usage: truncate FILE BYTES")
	}
	size, err := strconv.ParseInt(arguments[1], 10, 64)
	ts.Check(err)
	ts.Check(os.Truncate(ts.MkAbs(arguments[0]), size))
}

// runHere is "ctl STATUS ARGUMENT…": it runs demsctl in this process, without standard input, and
// checks the exit status.
func runHere(ts *testscript.TestScript, negated bool, arguments []string) {
	if negated || len(arguments) < 1 {
		ts.Fatalf("usage: ctl STATUS ARGUMENT…")
	}
	status := run(context.Background(), arguments[1:], strings.NewReader(""), ts.Stdout(), ts.Stderr(), ts.Getenv)
	if strconv.Itoa(status) != arguments[0] {
		ts.Fatalf("exit status %d, want %s", status, arguments[0])
	}
}

// runTimed is "timed STATUS ARGUMENT…": it is ctl in virtual time, for commands that end by a
// timeout. It must not browse events: the front end would keep a page that belongs to the bubble.
func runTimed(ts *testscript.TestScript, negated bool, arguments []string) {
	if negated || len(arguments) < 1 {
		ts.Fatalf("usage: timed STATUS ARGUMENT…")
	}
	s, status, now := systemOf(ts), 0, time.Now()
	synctest.Test(s.t, func(t *testing.T) {
		time.Sleep(time.Until(now)) // a bubble begins in 2000, and later commands would find its keys expired
		status = runInBubble(t.Context(), t, arguments[1:], ts.Stdout(), ts.Stderr(), ts.Getenv, s.frontEnds...)
	})
	if strconv.Itoa(status) != arguments[0] {
		ts.Fatalf("exit status %d, want %s", status, arguments[0])
	}
}

// runMain is "main STATUS ARGUMENT…": it runs demsctl as a process and checks the exit status.
func runMain(ts *testscript.TestScript, negated bool, arguments []string) {
	if negated || len(arguments) < 1 {
		ts.Fatalf("usage: main STATUS ARGUMENT…")
	}
	err := ts.Exec("demsctl", arguments[1:]...)
	status := "0"
	if failed, ok := err.(*exec.ExitError); ok {
		status = strconv.Itoa(failed.ExitCode())
	} else if err != nil {
		ts.Fatalf("%v", err)
	}
	if status != arguments[0] {
		ts.Fatalf("exit status %s, want %s", status, arguments[0])
	}
}

// fault is "fault FRONTEND FAULT…", for example fault 1 cut-after: each fault concerns one of the
// front end's next requests.
func fault(ts *testscript.TestScript, _ bool, arguments []string) {
	for _, name := range arguments[1:] {
		frontEnd(ts, arguments[0]).Fault(fakecluster.Fault(name))
	}
}

func frontEnd(ts *testscript.TestScript, number string) *fakecluster.FrontEnd {
	n, err := strconv.Atoi(number)
	ts.Check(err)
	return systemOf(ts).frontEnds[n-1]
}

// fail is "fail TIMES CODE": the cluster's next operations fail.
func fail(ts *testscript.TestScript, _ bool, arguments []string) {
	times, err := strconv.Atoi(arguments[0])
	ts.Check(err)
	code, ok := dems.ParseCode(arguments[1])
	if !ok {
		ts.Fatalf("no code %s", arguments[1])
	}
	for range times {
		systemOf(ts).cluster.Fail(code)
	}
}

// reportIncident is "report KIND NODE BY DETAIL": it adds an incident.
func reportIncident(ts *testscript.TestScript, _ bool, arguments []string) {
	incident := cluster.Incident{Node: cluster.NodeID(arguments[1]), By: arguments[2], Detail: arguments[3]}
	for _, kind := range cluster.IncidentKinds() {
		if kind.String() == arguments[0] {
			incident.Kind = kind
		}
	}
	ts.Check(systemOf(ts).cluster.Report(incident))
}

// wantInjected is "injected NODE KIND REQUESTS DELAY" or, for a fault of the network, "injected
// NODE KIND DELAY JITTER DIRECTION LASTS PEER…": it checks that this is the only fault. "injected"
// checks that there is none.
func wantInjected(ts *testscript.TestScript, _ bool, arguments []string) {
	var got []string
	for id, fault := range systemOf(ts).cluster.Faults() {
		got = append(got, string(id), fault.Kind.String())
		if fault.Kind.OfNetwork() {
			got = append(got, fault.Delay.String(), fault.Jitter.String(), fault.Direction.String(), fault.Lasts.String())
			got = append(got, fault.Peers...)
			continue
		}
		got = append(got, strconv.Itoa(fault.Requests), fault.Delay.String())
	}
	if !slices.Equal(got, arguments) {
		ts.Fatalf("faults %v, want %v", got, arguments)
	}
}

// wantRequests is "requests FRONTEND COUNT": it checks how many requests the front end has had.
func wantRequests(ts *testscript.TestScript, _ bool, arguments []string) {
	if got := strconv.Itoa(len(frontEnd(ts, arguments[0]).Requests())); got != arguments[1] {
		ts.Fatalf("front end %s has had %s requests, want %s", arguments[0], got, arguments[1])
	}
}

// wantOneKey is "onekey COUNT": it checks that all front ends together have had that many requests,
// all with the same key.
func wantOneKey(ts *testscript.TestScript, _ bool, arguments []string) {
	keys, count := make(map[string]bool), 0
	for _, frontEnd := range systemOf(ts).frontEnds {
		for _, request := range frontEnd.Requests() {
			keys[request.Key] = true
			count++
		}
	}
	if strconv.Itoa(count) != arguments[0] || len(keys) != 1 || keys[""] {
		ts.Fatalf("%d requests with %d keys (%v), want %s with one", count, len(keys), keys, arguments[0])
	}
}

// wantJSON is "json FILE KEY=VALUE…": it checks that the file, stdout or stderr, is one JSON
// document with these values. A key is a path with dots; len is the length of an array.
func wantJSON(ts *testscript.TestScript, negated bool, arguments []string) {
	var document any
	decoder := json.NewDecoder(strings.NewReader(ts.ReadFile(arguments[0])))
	decoder.UseNumber()
	ts.Check(decoder.Decode(&document))
	if decoder.More() {
		ts.Fatalf("%s has more than one document", arguments[0])
	}
	for _, argument := range arguments[1:] {
		path, want, _ := strings.Cut(argument, "=")
		if got := lookUp(document, path); (got == want) == negated {
			ts.Fatalf("%s is %q, want %q (negated: %t)", path, got, want, negated)
		}
	}
}

func lookUp(document any, path string) string {
	for name := range strings.SplitSeq(path, ".") {
		switch value := document.(type) {
		case map[string]any:
			document = value[name]
		case []any:
			index, err := strconv.Atoi(name)
			switch {
			case name == "len":
				document = len(value)
			case err != nil || index >= len(value):
				return "absent"
			default:
				document = value[index]
			}
		default:
			return "absent"
		}
	}
	return fmt.Sprint(document)
}

// killDuringRequest is "killed ARGUMENT…": it runs demsctl, and kills it with SIGKILL when its
// operation is applied but not answered.
func killDuringRequest(ts *testscript.TestScript, _ bool, arguments []string) {
	s := systemOf(ts)
	s.frontEnds[0].Fault(fakecluster.HangAfter)
	executable, err := exec.LookPath("demsctl")
	ts.Check(err)
	command := exec.Command(executable, arguments...)
	command.Dir = ts.Getenv("WORK")
	command.Env = append(os.Environ(), "DEMS_ENDPOINTS="+ts.Getenv("URL1"), "DEMS_LOG_DIR="+ts.Getenv("DEMS_LOG_DIR"))
	before := s.cluster.Applied()
	applied := s.cluster.NextApplied()
	ts.Check(command.Start())
	ended := make(chan error, 1)
	go func() { ended <- command.Wait() }()
	select {
	case <-applied:
	case err := <-ended:
		ts.Fatalf("it ended by itself: %v", err)
	}
	ts.Check(command.Process.Kill())
	<-ended
	if got := s.cluster.Applied(); got != before+1 {
		ts.Fatalf("%d commands applied, want 1", got-before)
	}
}
