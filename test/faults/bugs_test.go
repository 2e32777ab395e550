//go:build linux

package faults

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/cluster"
	"dems/test/internal/harness"
)

// withOneAndThree runs a test on clusters of both sizes.
func withOneAndThree(t *testing.T, test func(t *testing.T, size int)) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			test(t, size)
		})
	}
}

func TestBugByTheManual(t *testing.T) {
	t.Parallel()
	for bug, cause := range map[string]string{"panic": "panics", "hang": "hangs", "overflow": "crashes the process"} {
		t.Run(bug, func(t *testing.T) {
			withOneAndThree(t, func(t *testing.T, size int) {
				h := openHouse(t, size)
				if status, _ := h.send(http.MethodPut, orderPath("write-"+bug), items("stalls", 1)); status < 500 {
					t.Fatalf("the order got %d", status)
				}
				h.awaitProblem(cluster.Stuck, "(putOrder) "+cause, "demsd recover")
				if advice := h.Errors() + h.Try("cluster", "status").String(); strings.Contains(advice, "replace") {
					t.Errorf("the advice would cost the data:\n%s", advice)
				}

				h.recoverByTheManual("(putOrder) "+cause, `order "write-`+bug, "the previous version", "assume that these entries were acknowledged")
				h.expectSales()
			})
		})
	}
}

func TestOversoldCategory(t *testing.T) {
	withOneAndThree(t, func(t *testing.T, size int) {
		h := openHouse(t, size, eagerSnapshots...)
		h.expect(http.StatusCreated, http.MethodPut, orderPath("oversell"), items("box", 5))
		h.sold = append(h.sold, "oversell")
		h.sell(20)
		h.awaitProblem(cluster.BrokenState, "TORM100531", "Sales continue")
		refused := h.Try("snapshot", "save", "--timeout", "5s", filepath.Join(t.TempDir(), "backup"))
		harness.MustSucceed(t, lacking(refused.Stderr, "a bug has broken its state", "docs/operating/bugs.md"))
		_, answer := h.send(http.MethodPut, orderPath("one-more"), items("box", 1))
		harness.MustSucceed(t, lacking(answer, "event_full"))
		_, answer = h.send(http.MethodGet, "/v1/events/seminar/TORM100531", "")
		harness.MustSucceed(t, lacking(answer, `"available":0`))

		h.restart(h.program)
		h.expectSales()
		h.recoverByTheManual("category box is raised from 2 to 5")
		h.expectSales()
	})
}

// A repaired program would refuse the order if it executed that entry again.
func TestRaisedCategoryOutlastsTheRepair(t *testing.T) {
	withOneAndThree(t, func(t *testing.T, size int) {
		h := openHouse(t, size)
		h.expect(http.StatusCreated, http.MethodPut, orderPath("oversell"), items("box", 5))
		h.sold = append(h.sold, "oversell")
		h.awaitProblem(cluster.BrokenState)

		harness.MustSucceed(t, h.Stop(syscall.SIGTERM))
		early := harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", h.DataDir, "--listen", "127.0.0.1:0", "--nodes", fmt.Sprint(size))
		harness.MustSucceed(t, lacking(early.Stderr, "start the previous binary"))
		early = harness.RunProgram(t, harness.Demsd(), "recover", "--data-dir", filepath.Join(h.DataDir, "n1"), "--to", filepath.Join(t.TempDir(), "backup"))
		harness.MustSucceed(t, lacking(early.Stdout, "acknowledged orders may be missing"))
		h.start(h.program)
		h.awaitProblem(cluster.BrokenState)

		h.Demsctl("--user", "TORM0001", "event", "add", "TORM100531", "seminar", "--categories", "stalls=8000,box=5")
		h.awaitEndOf(cluster.BrokenState)

		h.restart(harness.Demsd())
		h.expectSales()
	})
}

func TestRepairedCheckStarts(t *testing.T) {
	withOneAndThree(t, func(t *testing.T, size int) {
		h := openHouse(t, size)
		h.mustOrder("lawful")
		h.sell(20)
		h.awaitProblem(cluster.BrokenState)

		harness.MustSucceed(t, h.Stop(syscall.SIGTERM))
		got := harness.RunProgram(t, harness.Demsd(), "recover", "--data-dir", filepath.Join(h.DataDir, "n1"), "--to", filepath.Join(t.TempDir(), "backup"))
		if got.Status != 0 || strings.Contains(got.Stdout, "acknowledged orders may be missing") {
			t.Error(got)
		}

		h.start(harness.Demsd())
		h.expectSales()
		h.awaitEndOf(cluster.BrokenState)
	})
}

// Version 0.5.0 has noted a broken state without its digest, so the history is the only evidence.
func TestNoteWithoutADigest(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		order       string
		environment []string
		wasFull     bool // an order was refused before
		refusal     string
	}{
		"false alarm":                   {"lawful", nil, true, ""},
		"false alarm without city logs": {"lawful", []string{"DEMSD_NO_CITY_LOGS=true"}, false, ""},
		"a refusal without city logs":   {"lawful", []string{"DEMSD_NO_CITY_LOGS=true"}, true, "it rejects a write"},
		"oversold":                      {"oversell", nil, true, "a record that differs from the city logs"},
		"oversold without city logs":    {"oversell", []string{"DEMSD_NO_CITY_LOGS=true"}, false, "it rejects a write"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := openHouse(t, 1, test.environment...)
			if test.wasFull {
				h.expect(http.StatusConflict, http.MethodPut, orderPath("too-many"), items("box", 3))
			}
			h.expect(http.StatusCreated, http.MethodPut, orderPath(test.order), items("box", map[string]int{"lawful": 1, "oversell": 5}[test.order]))
			h.sold = append(h.sold, test.order)
			h.sell(3)
			h.awaitProblem(cluster.BrokenState)
			harness.MustSucceed(t, h.Stop(syscall.SIGTERM))

			folder := filepath.Join(h.DataDir, "n1")
			dropDigest(t, filepath.Join(folder, "failures.json"))
			if records, err := os.ReadFile(filepath.Join(folder, "logs", "TOR.log")); err == nil {
				reworded := strings.ReplaceAll(string(records), `"text":"`, `"text":"In former words: `)
				harness.MustSucceed(t, os.WriteFile(filepath.Join(folder, "logs", "TOR.log"), []byte(reworded), 0o600))
			}
			got := harness.RunProgram(t, harness.Demsd(), "recover", "--data-dir", folder, "--to", filepath.Join(t.TempDir(), "backup"))
			if warns := strings.Contains(got.Stdout, "acknowledged orders may be missing"); got.Status != 0 || warns != (test.refusal != "") {
				t.Error(got)
			}

			if test.refusal != "" {
				got := harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", h.DataDir, "--listen", "127.0.0.1:0", "--nodes", "1")
				harness.MustSucceed(t, lacking(got.Stderr, test.refusal, "start the previous binary"))
				return
			}
			h.start(harness.Demsd())
			h.expectSales()
			h.awaitEndOf(cluster.BrokenState)
		})
	}
}

// dropDigest writes a record of failures again without the digest of its broken state, and without a checksum.
func dropDigest(t *testing.T, path string) {
	var record map[string]any
	data, err := os.ReadFile(path)
	harness.MustSucceed(t, errors.Join(err, json.Unmarshal(data, &record)))
	if record["brokenDigest"] == nil {
		t.Fatalf("no digest in %s", data)
	}

	delete(record, "brokenDigest")
	delete(record, "checksum")
	data, err = json.Marshal(record)
	harness.MustSucceed(t, errors.Join(err, os.WriteFile(path, data, 0o600)))
}

func TestResultThatDependsOnTheProcess(t *testing.T) {
	t.Parallel()
	h := openHouse(t, 3)
	if _, body := h.send(http.MethodPut, orderPath("pid"), items("stalls", 1)); !strings.Contains(body, "no_majority") {
		t.Fatal(body)
	}
	h.recoverByTheManual()
	h.expectSales()
}

func TestBadUpgrade(t *testing.T) {
	t.Parallel()
	h := openHouse(t, 3)
	h.restart(harness.Demsd())
	h.mustOrder("write-panic")
	harness.MustSucceed(t, h.Stop(syscall.SIGTERM))

	logs := t.TempDir()
	upgraded := harness.StartChild(t, logs, nil, h.program, "dev", "--data-dir", h.DataDir, "--listen", "127.0.0.1:0")
	harness.Eventually(t, bugDeadline, "dev says that the nodes are stuck", func() error {
		return lacking(harness.Tail(filepath.Join(logs, "log")), "is stuck", "start the previous version")
	})
	harness.MustSucceed(t, upgraded.End(syscall.SIGTERM))

	h.start(harness.Demsd())
	h.expectSales()
}

func TestBugOfOneNode(t *testing.T) {
	t.Parallel()
	for _, bug := range []string{"panic", "hang"} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			h := openHouse(t, 3)
			leader, before, began := h.Leader(), h.Sequence(), time.Now()
			h.mustOrder(leader + "-" + bug)
			h.sell(1)
			harness.ExpectWithin(t, "the pause", time.Since(began), 5*time.Second)

			h.WaitIncident("readdition", leader, before, bugDeadline)
			h.WaitEqual(harness.ReadyDeadline)
			h.WaitSaid(leader, "fsm.(*Machine).operatePutOrder")
			h.expectSales()
		})
	}
}

func TestReadThatPanics(t *testing.T) {
	withOneAndThree(t, func(t *testing.T, size int) {
		h := openHouse(t, size)
		defer h.expectNobodyEnds()()

		const read = `{"op":"getOrder","customerID":"TORC:read-panic","orderID":"read-panic"}` + "\n"
		write := `{"op":"putOrder","customerID":"TORC:read-panic","orderID":"read-panic",` + items("stalls", 1)[1:] + "\n"
		for _, lines := range []string{write + read, read} {
			_, answers := h.send(http.MethodPost, "/v1/batch", lines)
			harness.MustSucceed(t, lacking(answers, `"internal"`))
		}
		h.expect(http.StatusInternalServerError, http.MethodGet, orderPath("read-panic"), "")
		h.expectSales()
	})
}

func TestReadThatHangs(t *testing.T) {
	withOneAndThree(t, func(t *testing.T, size int) {
		h := openHouse(t, size)
		h.mustOrder("read-hang")
		h.sold = h.sold[:len(h.sold)-1]
		harness.Eventually(t, bugDeadline, "every node holds the read back", func() error {
			_, body := h.send(http.MethodGet, orderPath("read-hang"), "")
			if ended := h.Logged(h.Nodes, "demsd: DEMS has hit a bug"); ended != size {
				return fmt.Errorf("%d nodes have ended", ended)
			}
			return lacking(body, `"internal"`)
		})
		h.WaitHealthy(harness.ReadyDeadline)

		defer h.expectNobodyEnds()()
		h.expect(http.StatusInternalServerError, http.MethodGet, orderPath("read-hang"), "")
		h.expectSales()
	})
}

func TestBugsInOtherWork(t *testing.T) {
	t.Parallel()
	for _, bug := range []string{"panic", "hang"} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			h := openHouse(t, 1)
			defer h.expectNobodyEnds()()

			h.mustOrder("other-" + bug)
			for _, path := range []string{"/v1/export", "/v1/events?q=other-" + bug} {
				if status, body := h.send(http.MethodGet, path, ""); status < 500 {
					t.Errorf("%s has not met the bug: %d %s", path, status, body)
				}
			}
			h.awaitProblem(cluster.WorkFailed, "the audit", "the rendering of the city logs")

			h.mustOrder("feed-panic")
			h.expect(http.StatusInternalServerError, http.MethodGet, "/v1/changes", "")
			h.expectSales()
		})
	}
}

// A breach that no higher limit ends costs the entries from there on, and only if the operator says so.
func TestBreachThatCannotBeRaised(t *testing.T) {
	t.Parallel()
	h := openHouse(t, 1, eagerSnapshots...)
	sound := h.sold
	h.mustOrder("breach")
	h.sell(20)
	h.awaitProblem(cluster.BrokenState, "TORM100531")

	h.recoverByTheManual("the last valid index is", `order "breach"`, "were acknowledged")
	h.expect(http.StatusNotFound, http.MethodGet, orderPath("breach"), "")
	h.sold = sound
	h.expectSales()
}

// Version 0.4.0 has kept snapshots without checking them.
func TestBrokenSnapshot(t *testing.T) {
	t.Parallel()
	h := openHouse(t, 1, append([]string{"UNCHECKED_SNAPSHOTS=1"}, eagerSnapshots...)...)
	h.expect(http.StatusCreated, http.MethodPut, orderPath("oversell"), items("box", 5))
	h.sold = append(h.sold, "oversell")
	for oversold := h.Sequence(); ; h.sell(1) {
		if all := harness.Snapshots(h.DataDir, "n1"); len(all) > 1 && harness.SnapshotIndex(all[1]) > oversold {
			break
		}
	}
	harness.MustSucceed(t, h.Stop(syscall.SIGTERM))

	h.program = harness.Demsd()
	got := harness.RunProgram(t, h.program, "dev", "--data-dir", h.DataDir, "--listen", "127.0.0.1:0", "--nodes", "1")
	if err := lacking(got.Stderr, "category box", "demsd recover"); err != nil || strings.Contains(got.Stderr, "empty") {
		t.Fatal(got)
	}
	h.recoverByTheManual("category box is raised from 2 to 5")
	h.expectSales()
}
