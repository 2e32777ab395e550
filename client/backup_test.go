package client_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/backup"
	"dems/client"
	"dems/cluster"
	"dems/test/fakecluster"
)

// startWithBooking returns a system with one event and one booking.
func startWithBooking(t *testing.T, frontEnds int) *system {
	t.Helper()
	s := start(t, "TORM0001", frontEnds, func(config *client.Config) { config.Timeout = 5 * time.Second })
	event := eventKey(t, dems.Seminar, "TORM100519")
	if _, err := s.AddEvent(t.Context(), event, 3); err != nil {
		t.Fatal(err)
	}
	if _, err := s.As(userID(t, "MTLC0001")).BookEvent(t.Context(), userID(t, "MTLC0001"), event); err != nil {
		t.Fatal(err)
	}
	return s
}

// wantFiles checks what is in a folder.
func wantFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	if !slices.Equal(names, want) {
		t.Errorf("the folder has %v, want %v", names, want)
	}
}

func TestSaveBackup(t *testing.T) {
	s := startWithBooking(t, 1)
	dir := t.TempDir()
	path := filepath.Join(dir, "tonight")
	last := int64(0)
	view, err := s.SaveBackup(t.Context(), path, client.SaveOptions{Progress: func(bytes int64) { last = bytes }})
	if err != nil {
		t.Fatal(err)
	}
	wantFiles(t, dir, "tonight")
	info, err := os.Stat(path)
	if err != nil || info.Size() != view.Bytes || last != view.Bytes || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v, %+v, last progress %d", info, err, view, last)
	}
	if view.Agreeing != 2 || view.Asked != 3 || view.Endpoint != s.frontEnds[0].URL || !slices.Equal(view.Records, []uint64{1, 0, 2}) {
		t.Errorf("%+v", view)
	}
	alone, err := client.VerifyBackup(path)
	if err != nil || alone.ID != view.ID || alone.Bytes != view.Bytes || alone.Asked != 0 || alone.Cities.String() != dems.DefaultCities().String() {
		t.Errorf("%+v, %v", alone, err)
	}
	if measured, err := s.MeasureBackup(t.Context()); err != nil || measured.ID != view.ID || measured.Bytes != view.Bytes {
		t.Errorf("%+v, %v", measured, err)
	}
}

// TestSaveBackupOverwritesOnRequest shows that an existing file is replaced on request only, and
// only by a complete backup.
func TestSaveBackupOverwritesOnRequest(t *testing.T) {
	s := startWithBooking(t, 1)
	dir := t.TempDir()
	path := filepath.Join(dir, "tonight")
	if err := os.WriteFile(path, []byte("yesterday's"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := s.SaveBackup(t.Context(), path, client.SaveOptions{}); !errors.Is(err, fs.ErrExist) {
		t.Errorf("%v", err)
	}
	if len(s.frontEnds[0].Requests()) != 2 {
		t.Error("the front end was asked for a backup")
	}
	broken := newBackupClient(t, cluster.BackupID{Index: 1}, func(w http.ResponseWriter) { _, _ = w.Write([]byte("half")) })
	_, err := broken.SaveBackup(t.Context(), path, client.SaveOptions{Overwrite: true})
	wantError(t, err, dems.Unavailable)
	if text, err := os.ReadFile(path); err != nil || string(text) != "yesterday's" {
		t.Errorf("%q, %v", text, err)
	}
	wantFiles(t, dir, "tonight")
	if _, err := s.SaveBackup(t.Context(), path, client.SaveOptions{Overwrite: true}); err != nil {
		t.Error(err)
	}
	if _, err := client.VerifyBackup(path); err != nil {
		t.Error(err)
	}
	wantFiles(t, dir, "tonight")
}

func TestFileCreatedDuringTheBackupIsKept(t *testing.T) {
	s := startWithBooking(t, 1)
	path := filepath.Join(t.TempDir(), "tonight")
	_, err := s.SaveBackup(t.Context(), path, client.SaveOptions{Progress: func(int64) {
		if err := os.WriteFile(path, []byte("somebody's"), 0o600); err != nil {
			t.Error(err)
		}
	}})
	if !errors.Is(err, fs.ErrExist) {
		t.Errorf("%v", err)
	}
	wantFiles(t, filepath.Dir(path), "tonight")
}

func TestBackupToAnInvalidPath(t *testing.T) {
	s := startWithBooking(t, 1)
	dir := t.TempDir()
	for _, path := range []string{filepath.Join(dir, "nowhere", "tonight"), dir} {
		_, err := s.SaveBackup(t.Context(), path, client.SaveOptions{Overwrite: true})
		if _, about := errors.AsType[*client.Error](err); err == nil || about {
			t.Errorf("%s: %v", path, err)
		}
	}
	wantFiles(t, dir)
	if len(s.frontEnds[0].Requests()) != 2 {
		t.Error("the front end was asked for a backup")
	}
}

// TestBackupAfterFailures shows that after any failure the next front end is asked, or the only one
// again.
func TestBackupAfterFailures(t *testing.T) {
	for _, fault := range []fakecluster.Fault{fakecluster.CutBefore, fakecluster.CutAfter, fakecluster.CutInside, fakecluster.NotOurs, fakecluster.BadGateway} {
		s := startWithBooking(t, 2)
		s.frontEnds[0].Fault(fault)
		path := filepath.Join(t.TempDir(), "tonight")
		view, err := s.SaveBackup(t.Context(), path, client.SaveOptions{})
		answered := fault == fakecluster.NotOurs || fault == fakecluster.BadGateway // else net/http may have asked the same again by itself
		if err != nil || answered && view.Endpoint != s.frontEnds[1].URL {
			t.Errorf("%s: %+v, %v", fault, view, err)
			continue
		}
		if _, err := client.VerifyBackup(path); err != nil {
			t.Errorf("%s: %v", fault, err)
		}
	}
	s := startWithBooking(t, 1)
	s.cluster.Fail(dems.RateLimited, dems.NoMajority)
	if _, err := s.SaveBackup(t.Context(), filepath.Join(t.TempDir(), "tonight"), client.SaveOptions{}); err != nil {
		t.Errorf("after refusals: %v", err)
	}
}

func TestBackupFailsOverWhenAFrontEndHangs(t *testing.T) {
	s := start(t, "", 2, func(config *client.Config) { config.Timeout = 300 * time.Millisecond })
	s.frontEnds[0].Fault(fakecluster.Hang)
	s.inBubble(t, func(t *testing.T) {
		view, err := s.SaveBackup(t.Context(), filepath.Join(t.TempDir(), "tonight"), client.SaveOptions{})
		if err != nil || view.Endpoint != s.frontEnds[1].URL {
			t.Errorf("got %+v and %v, want a backup from the second front end", view, err)
		}
	})
}

func TestFailedBackupLeavesNoFile(t *testing.T) {
	s := start(t, "", 1, func(config *client.Config) { config.Timeout = 300 * time.Millisecond })
	dir := t.TempDir()
	path := filepath.Join(dir, "tonight")
	for range 1000 {
		s.cluster.Fail(dems.NoMajority)
	}
	s.inBubble(t, func(t *testing.T) {
		_, err := s.SaveBackup(t.Context(), path, client.SaveOptions{})
		wantError(t, err, dems.NoMajority)
	})
	s = start(t, "", 1, func(config *client.Config) { config.Timeout = 300 * time.Millisecond })
	s.frontEnds[0].Fault(fakecluster.Hang)
	s.inBubble(t, func(t *testing.T) {
		_, err := s.SaveBackup(t.Context(), path, client.SaveOptions{})
		wantError(t, err, dems.Unavailable)
		if !strings.Contains(err.Error(), "No backup data arrived for 300ms") {
			t.Error(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		_, err = s.SaveBackup(ctx, path, client.SaveOptions{})
		wantError(t, err, dems.Unavailable)
	})
	wantFiles(t, dir)
}

func TestBackupWithoutAName(t *testing.T) {
	s := start(t, "", 1, nil)
	s.frontEnds[0].Fault(fakecluster.Hang) // it is not even asked
	if _, err := s.SaveBackup(t.Context(), "", client.SaveOptions{}); err == nil || !strings.Contains(err.Error(), "specify a file") {
		t.Error(err)
	}
}

// newBackupClient returns a client of a front end that answers with the ID and what give writes.
func newBackupClient(t *testing.T, id cluster.BackupID, give func(w http.ResponseWriter)) *client.Client {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Dems-Sequence", strconv.FormatUint(id.Index, 10))
		w.Header().Set("Dems-Digest", id.Digest.String())
		w.Header().Set("Dems-Votes", "2/3")
		give(w)
	}))
	t.Cleanup(server.Close)
	config := client.DefaultConfig()
	config.Endpoints, config.MinBackoff, config.Timeout = []string{server.URL}, time.Millisecond, 2*time.Second
	return newClient(t, config)
}

// saveBackupWithOldRecords returns a backup of a cluster that has a booking of MTLC0001 from feature level 1. Such a backup
// has the text of the city logs after its state.
func saveBackupWithOldRecords(t *testing.T) (*client.BackupView, []byte) {
	t.Helper()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	nodes, err := fakecluster.NewAtLevel1()
	must(nodes, err)
	event, customer := eventKey(t, dems.Seminar, "TORM100519"), userID(t, "MTLC0001")
	must(nodes.Do(t.Context(), dems.Command{Op: dems.AddEvent, By: userID(t, "TORM0001"), Event: event, Capacity: 3}))
	must(nodes.Do(t.Context(), dems.Command{Op: dems.BookEvent, By: customer, Customer: customer, Event: event}))
	must(nodes.Change(t.Context(), cluster.Change{Kind: cluster.Raise}))

	frontEnd, err := fakecluster.Start(nodes, "fe1")
	must(frontEnd, err)
	defer frontEnd.Close()

	path := filepath.Join(t.TempDir(), "backup")
	view, err := newClient(t, client.Config{Endpoints: []string{frontEnd.URL}}).SaveBackup(t.Context(), path, client.SaveOptions{})
	must(view, err)
	data, err := os.ReadFile(path)
	must(data, err)
	return view, data
}

// TestDamagedBackupIsNotSaved serves backups that are damaged, truncated, too long, or not the one
// that the nodes have confirmed.
func TestDamagedBackupIsNotSaved(t *testing.T) {
	view, right := saveBackupWithOldRecords(t)
	flipped := func(at int) []byte {
		damaged := slices.Clone(right)
		damaged[at] ^= 0x10
		return damaged
	}
	stateAt := bytes.Index(right, []byte("DEMSSNAP"))
	if stateAt < 0 {
		t.Fatal("the backup has no state")
	}
	otherIndex, otherDigest := view.ID, view.ID
	otherIndex.Index++
	otherDigest.Digest[7]++
	for name, test := range map[string]struct {
		id   cluster.BackupID
		data []byte
		want string
	}{
		"as it is":                 {view.ID, right, ""},
		"head flipped":             {view.ID, flipped(20), "damaged backup"},
		"state flipped":            {view.ID, flipped(stateAt + 50), "damaged backup"},
		"record flipped":           {view.ID, flipped(bytes.Index(right, []byte("MTLC0001"))), "damaged backup"},
		"checksum flipped":         {view.ID, flipped(len(right) - 1), "damaged backup"},
		"cut":                      {view.ID, right[:len(right)/2], "truncated"},
		"empty":                    {view.ID, nil, "truncated"},
		"longer":                   {view.ID, append(slices.Clone(right), '\n'), "extra data after its end"},
		"not what was confirmed":   {otherDigest, right, "have confirmed"},
		"of another index":         {otherIndex, right, "have confirmed"},
		"not what it says":         {view.ID, []byte("<html>"), "truncated"},
		"nothing that is a backup": {view.ID, []byte("<html>not found</html>"), "this is not a backup"},
	} {
		asked := 0
		c := newBackupClient(t, test.id, func(w http.ResponseWriter) { asked++; _, _ = w.Write(test.data) })
		dir := t.TempDir()
		_, err := c.SaveBackup(t.Context(), filepath.Join(dir, "tonight"), client.SaveOptions{})
		if test.want == "" {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		wantError(t, err, dems.Unavailable)
		if !strings.Contains(err.Error(), test.want) || asked != 3 {
			t.Errorf("%s: asked %d times, %v; want an error with %q", name, asked, err, test.want)
		}
		wantFiles(t, dir)
		if test.data == nil {
			continue
		}
		file := filepath.Join(t.TempDir(), "damaged")
		if err := os.WriteFile(file, test.data, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := client.VerifyBackup(file); !strings.Contains(test.want, "confirmed") && !errors.Is(err, backup.ErrDamaged) {
			t.Errorf("%s, from a file: %v", name, err)
		}
	}
}

// roundTrip is a front end without a network.
type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(request *http.Request) (*http.Response, error) { return f(request) }

// slowBody is the body of an answer that comes in pieces, each after a pause. When pieces have been
// asked for, it hangs until the context ends.
type slowBody struct {
	ctx    context.Context
	data   []byte
	pause  time.Duration
	pieces int
}

func (b *slowBody) Read(into []byte) (int, error) {
	if b.pieces--; b.pieces == 0 {
		<-b.ctx.Done()
		return 0, b.ctx.Err()
	}
	time.Sleep(b.pause)
	if len(b.data) == 0 {
		return 0, io.EOF
	}
	count := copy(into, b.data[:min(len(b.data), 100)])
	b.data = b.data[count:]
	return count, nil
}

func (b *slowBody) Close() error { return nil }

// newSlowClient returns a client of a front end that sends a backup in pieces, see slowBody.
func newSlowClient(t *testing.T, of *client.BackupView, data []byte, pause, timeout time.Duration, pieces int) *client.Client {
	config := client.DefaultConfig()
	config.Timeout = timeout
	config.RoundTripper = roundTrip(func(request *http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{
			"Content-Type": {"application/octet-stream"}, "Dems-Digest": {of.ID.Digest.String()},
			"Dems-Sequence": {strconv.FormatUint(of.ID.Index, 10)},
		}, Body: &slowBody{request.Context(), data, pause, pieces}}, nil
	})
	return newClient(t, config)
}

// saveBackup returns a backup and its description.
func saveBackup(t *testing.T) (*client.BackupView, []byte) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "right")
	view, err := startWithBooking(t, 1).SaveBackup(t.Context(), path, client.SaveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return view, data
}

// TestTimeoutIsForEachPieceOfABackup shows that a backup may take longer than the timeout, unless
// nothing comes for that long.
func TestTimeoutIsForEachPieceOfABackup(t *testing.T) {
	view, right := saveBackup(t)
	dir := t.TempDir()
	for _, pieces := range []int{1 << 30, 5} {
		synctest.Test(t, func(t *testing.T) {
			const pause, timeout = time.Minute, time.Minute + time.Second
			started := time.Now()
			_, err := newSlowClient(t, view, right, pause, timeout, pieces).SaveBackup(t.Context(), filepath.Join(dir, strconv.Itoa(pieces)), client.SaveOptions{})
			took := time.Since(started)
			if pieces == 5 {
				if wantError(t, err, dems.Unavailable); took != 4*pause+timeout {
					t.Errorf("given up after %v", took)
				}
			} else if err != nil || took < 5*timeout {
				t.Errorf("%v after %v", err, took)
			}
		})
	}
	wantFiles(t, dir, strconv.Itoa(1<<30))
}

func TestCancelledBackupLeavesNoFile(t *testing.T) {
	view, right := saveBackup(t)
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		progress := func(bytes int64) {
			if bytes >= 300 {
				cancel()
			}
		}
		_, err := newSlowClient(t, view, right, time.Second, time.Minute, 7).SaveBackup(ctx, filepath.Join(dir, "tonight"), client.SaveOptions{Progress: progress})
		wantError(t, err, dems.Unavailable)
	})
	wantFiles(t, dir)
}
