package citylog

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// mishaps are what people and programs do to the file of a log.
var mishaps = []struct {
	name string
	kept bool // the open file still has the records afterwards
	do   func(path string, data []byte) error
}{
	{name: "truncated", kept: false, do: func(path string, _ []byte) error { return os.Truncate(path, 0) }},
	{name: "cut within a line", kept: false, do: func(path string, data []byte) error {
		return os.Truncate(path, int64(len(data)/2+9)) // a few bytes past the middle, where a line may end
	}},
	{name: "deleted", kept: true, do: func(path string, _ []byte) error { return os.Remove(path) }},
	{name: "folder deleted", kept: true, do: func(path string, _ []byte) error { return os.RemoveAll(filepath.Dir(path)) }},
	{name: "renamed", kept: true, do: func(path string, _ []byte) error { return os.Rename(path, path+".1") }},
	{name: "replaced by a copy", kept: true, do: func(path string, data []byte) error {
		return errors.Join(os.Remove(path), os.WriteFile(path, data, 0o600))
	}},
	{name: "extended", kept: true, do: func(path string, data []byte) error {
		return os.WriteFile(path, append(data, "a note\n"...), 0o600)
	}},
	{name: "overwritten by a longer log", kept: false, do: func(path string, _ []byte) error {
		return os.WriteFile(path, bytes.Join(newState(200).lines[100:], nil), 0o600)
	}},
	{name: "edited", kept: false, do: func(path string, data []byte) error {
		edited := bytes.Replace(data, []byte("MTLM0003"), []byte("MTLM0004"), 1)
		return errors.Join(os.WriteFile(path, edited, 0o600), os.Chtimes(path, time.Now(), time.Now()))
	}},
}

// These are the values of withLog's parameter canFetch.
const peerHasRecords, peerIsEmpty = true, false

// withLog runs body in synthetic time, with a log that has 20 of the state's 30 records.
func withLog(t *testing.T, name string, canFetch bool, body func(t *testing.T, logs *running, state *state)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			state := newState(30)
			peer := &source{state: newState(0)}
			if canFetch {
				peer.state = state
			}

			logs := run(t, filepath.Join(t.TempDir(), "logs"), state.at(0), peer)
			logs.Append(state.records(0, 20))
			logs.waitSynced(state.at(20))
			synctest.Wait()
			body(t, logs, state)
		})
	})
}

func (r *running) damageFile(mishap func(path string, data []byte) error) {
	r.t.Helper()
	if err := mishap(r.find(mtl).path, readFile(r.t, r.config.Dir, "MTL.log")); err != nil {
		r.t.Fatal(err)
	}
}

// expectRepaired checks that the file is repaired without any call that would trigger it, and then accepts the
// remaining records.
func (r *running) expectRepaired(state *state, records int) {
	r.t.Helper()
	time.Sleep(2 * fetchPauseMax)
	file := readFile(r.t, r.config.Dir, "MTL.log")
	if !bytes.Equal(file, bytes.Join(state.lines[:records], nil)) || r.Gaps() != nil {
		r.t.Fatalf("gaps %v, and the file is\n%s", r.Gaps(), file)
	}

	r.Append(state.at(30).records(records, 30))
	r.waitSynced(state)
	r.expect(state.lines)
}

func TestDamageIsRepaired(t *testing.T) {
	for _, mishap := range mishaps {
		// The peer has the records only in the cases in which the node cannot recover them itself.
		withLog(t, mishap.name+" while running", !mishap.kept, func(_ *testing.T, logs *running, state *state) {
			logs.damageFile(mishap.do)
			logs.expectRepaired(state, 20)
		})
		withLog(t, mishap.name+" after a snapshot", peerHasRecords, func(t *testing.T, logs *running, state *state) {
			logs.end(nil)
			logs.damageFile(mishap.do)
			run(t, logs.config.Dir, state, logs.config.Sources...).expectRepaired(state, 20)
		})
		withLog(t, mishap.name+" before a replay", peerIsEmpty, func(t *testing.T, logs *running, state *state) {
			logs.end(nil)
			logs.damageFile(mishap.do)
			again := run(t, logs.config.Dir, state.at(0))
			again.Append(state.at(20).records(0, 20))
			again.expectRepaired(state, 20)
		})
		if mishap.kept {
			withLog(t, mishap.name+" just before the end", peerIsEmpty, func(t *testing.T, logs *running, state *state) {
				logs.damageFile(mishap.do)
				logs.end(nil)
				run(t, logs.config.Dir, state).expectRepaired(state, 20)
			})
		}
	}
}

// An edit that keeps the file's size can't be detected by its modification time once later records are written.
func TestEditIsFoundByReading(t *testing.T) {
	withLog(t, "page", peerHasRecords, func(t *testing.T, logs *running, state *state) {
		logs.damageFile(mishaps[len(mishaps)-1].do) // "edited"
		logs.Append(state.at(25).records(20, 25))
		synctest.Wait()

		if _, err := logs.Page(mtl, 0, 25, MaxPageBytes); !errors.Is(err, errGarbled) {
			t.Errorf("the page is served: %v", err)
		}
		logs.expectRepaired(state, 25)
	})
}

func TestNobodyHasTheRecords(t *testing.T) {
	withLog(t, "until a copy is put back", peerIsEmpty, func(t *testing.T, logs *running, state *state) {
		copied := readFile(t, logs.config.Dir, "MTL.log")
		writeFile(t, logs.config.Dir, "MTL.log", []byte{})
		if err := logs.Sync(t.Context(), state); !errors.Is(err, ErrGap) {
			t.Fatalf("a snapshot may be taken: %v", err)
		}

		logs.Append(state.at(25).records(20, 25))
		time.Sleep(time.Minute) // enough failed fetches for the gap to count as lasting
		if gaps := logs.Gaps(); !slices.Equal(gaps, []Gap{{File: "MTL.log", Lasting: true, Lost: true}}) {
			t.Errorf("gaps %v", gaps)
		}

		writeFile(t, logs.config.Dir, "MTL.log", copied)
		logs.expectRepaired(state, 25)
	})
}

func TestDamagedFilesAreKept(t *testing.T) {
	withLog(t, "twice", peerHasRecords, func(t *testing.T, logs *running, state *state) {
		names := []string{"MTL.log.damaged", "MTL.log.damaged.2"}
		for _, name := range names {
			writeFile(t, logs.config.Dir, "MTL.log", []byte(name)) // the garbage is the name under which it should be kept
			logs.waitSynced(state)
		}
		for _, name := range names {
			if got := readFile(t, logs.config.Dir, name); string(got) != name {
				t.Errorf("%s has %q", name, got)
			}
		}
	})
}

func TestReadsMayBeRotated(t *testing.T) {
	withLog(t, "renamed", peerIsEmpty, func(t *testing.T, logs *running, _ *state) {
		path := filepath.Join(logs.config.Dir, "MTL.reads.log")
		for number := range 2 {
			err := logs.AppendReads(t.Context(), read(number))
			time.Sleep(inspectInterval)
			if err := errors.Join(err, os.Rename(path, path+".1")); err != nil {
				t.Fatal(err)
			}
		}
		if got := readFile(t, logs.config.Dir, "MTL.reads.log.1"); !bytes.Equal(got, read(1)[0].Line) {
			t.Errorf("the second file has %s", got)
		}
	})
}
