package rest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/internal/harmless"
)

const snapshotHead = "GET /v1/snapshot HTTP/1.1\r\nHost: localhost\r\n\r\n"

// fakeBackup returns a cluster whose backup has the given pieces. If between is not nil, it is
// called before each piece.
func fakeBackup(between func(ctx context.Context, number int) error, pieces ...string) *restFake {
	return &restFake{backup: func(ctx context.Context, begin func(frontend.Backup) (io.Writer, error)) error {
		to, err := begin(frontend.Backup{ID: cluster.BackupID{Index: 812, Digest: cluster.Digest{0xab, 15: 0xcd}}, Node: "n2", Agreeing: 2, Asked: 3})
		for number := 0; err == nil && number < len(pieces); number++ {
			if between != nil {
				err = between(ctx, number)
			}
			if err == nil {
				_, err = io.WriteString(to, pieces[number])
			}
		}
		return err
	}}
}

func TestSnapshot(t *testing.T) {
	h := newRESTTest(fakeBackup(nil, "DEMSBACK", " and so on"))
	response, body := send(t, h, validCalls["saveSnapshot"])
	// The index, the digest and the votes are those in fakeBackup.
	want := "200\nCache-Control: no-store\nContent-Disposition: attachment; filename=\"dems-812.backup\"\nContent-Type: application/octet-stream\n" +
		"Dems-Digest: ab0000000000000000000000000000cd\nDems-Sequence: 812\nDems-Votes: 2/3\nDEMSBACK and so on"
	if got := transcript(response, body); got != want || response.Header.Get("Content-Length") != "" {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	response, body = send(t, h, validCalls["saveSnapshot"].with(func(c *call) { c.method = "HEAD" }))
	if response.Header.Get("Dems-Sequence") != "812" || body != "" || response.Header.Get("Content-Length") != "" {
		t.Errorf("HEAD: %v, %q", response.Header, body)
	}
}

func TestSnapshotErrors(t *testing.T) {
	for _, test := range []struct {
		err    error
		status int
		code   string
	}{
		{&dems.Error{Code: dems.RateLimited}, 429, "rate_limited"},
		{&dems.Error{Code: dems.Unavailable, Detail: "No node gives one."}, 503, "unavailable"},
		{&dems.Error{Code: dems.NoMajority}, 503, "no_majority"},
		{context.Canceled, 503, "unavailable"},
		{errors.New("secret"), 500, "internal"},
	} {
		h := newRESTTest(&restFake{backup: func(context.Context, func(frontend.Backup) (io.Writer, error)) error { return test.err }})
		response, body := send(t, h, validCalls["saveSnapshot"])
		if response.StatusCode != test.status || !strings.Contains(body, `"code":"`+test.code+`"`) || strings.Contains(body, "secret") {
			t.Errorf("%v: %d %s", test.err, response.StatusCode, body)
		}
		if response.Header.Get("Dems-Digest") != "" {
			t.Errorf("%v: %v", test.err, response.Header)
		}
	}
}

// TestSnapshotMayTakeLong sends a backup for hours, with pauses that are longer than the deadline
// of requests.
func TestSnapshotMayTakeLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pieces = 200
		config := Config{Deadline: time.Second}
		connect := serve(t, fakeBackup(func(ctx context.Context, _ int) error {
			time.Sleep(time.Minute)
			return ctx.Err()
		}, slices.Repeat([]string{"0123456789"}, pieces)...), config)
		w := connect()
		w.write(snapshotHead)
		started := time.Now()
		status, header, body := w.read("GET")
		if status != 200 || header.Get("Dems-Digest") == "" || len(body) != 10*pieces {
			t.Errorf("%d %v, %d bytes", status, header, len(body))
		}
		if took := time.Since(started); took < pieces*time.Minute {
			t.Errorf("it took %v only", took)
		}
		w.write("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n") // on the same connection
		if status, _, body := w.read("GET"); status != 200 || body != "ok" {
			t.Errorf("then: %d %s", status, body)
		}
	})
}

// TestSnapshotBreaksOff shows that the connection is cut, so that clients notice that the backup is
// not complete.
func TestSnapshotBreaksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		piece := strings.Repeat("x", 100_000) // more than the server buffers
		connect := serve(t, fakeBackup(func(_ context.Context, number int) error {
			if number == 2 {
				return errors.New("the node is gone")
			}
			return nil
		}, piece, piece, piece), Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		w := connect()
		w.write(snapshotHead)
		response, err := http.ReadResponse(w.reader, &http.Request{Method: "GET"})
		if err != nil {
			t.Fatal(err)
		}
		if body, err := io.ReadAll(response.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d bytes, %v", len(body), err)
		}
		w.expectClosed()
		synctest.Wait()
		if text := log.String(); !strings.Contains(text, "cut off") ||
			!strings.Contains(text, "the node is gone") || !strings.Contains(text, "bytes=200000") { // the first two pieces
			t.Errorf("the log says %s", text)
		}
	})
}

// TestUnreadSnapshotEnds shows that a backup ends when its client does not read it.
func TestUnreadSnapshotEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error, 1)
		fake := fakeBackup(nil, strings.Repeat("x", 1<<20), strings.Repeat("y", 1<<20))
		sendBackup := fake.backup
		fake.backup = func(ctx context.Context, begin func(frontend.Backup) (io.Writer, error)) error {
			err := sendBackup(ctx, begin)
			ended <- err
			return err
		}
		connect := serve(t, fake, Config{})
		w := connect()
		started := time.Now()
		w.write(snapshotHead)
		err := <-ended
		// The client is at fault, so the error must be marked as harmless, which keeps it from raising the alarm.
		if took := time.Since(started); err == nil || !harmless.Is(err) || took != writeTimeout {
			t.Errorf("%v after %v", err, took)
		}
	})
}

// TestSnapshotPanic shows that a panic cuts the connection, too.
func TestSnapshotPanic(t *testing.T) {
	h := newRESTTest(fakeBackup(func(context.Context, int) error { panic("a bug") }, "one"))
	defer func() {
		if cause := recover(); cause != http.ErrAbortHandler {
			t.Errorf("%v", cause)
		}
		if h.gate.Gauge(admission.Requests)() != 0 || h.gate.Gauge(admission.Backups)() != 0 {
			t.Errorf("%v in progress", h.gate.Gauge(admission.Requests)())
		}
	}()
	send(t, h, validCalls["saveSnapshot"])
	t.Error("no panic")
}
