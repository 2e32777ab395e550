package logqueue

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// slowReader takes a while for each write.
type slowReader struct {
	pause time.Duration
	got   strings.Builder
}

func (r *slowReader) Write(data []byte) (int, error) {
	time.Sleep(r.pause)
	return r.got.Write(data)
}

func TestStalledReaderCostsOnlyLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		dropped, refused, began := 0, 0, time.Now()
		queue := New(writer, func() { dropped++ })

		var want strings.Builder
		for number := range 2000 {
			if _, err := fmt.Fprintf(io.MultiWriter(queue.Lossy(), &want), "%1023d\n", number); err != nil {
				refused++
			}
			synctest.Wait()
		}
		_, _ = fmt.Fprintln(io.MultiWriter(queue, &want), "why the program ends")
		queue.Flush()

		const kept = 1 + maxWaiting/1024
		if took := time.Since(began); took != stallTimeout || dropped != 2000-kept || refused != dropped {
			t.Errorf("%d lines are dropped and %d refused, in %v", dropped, refused, took)
		}

		got := make([]byte, want.Len())
		if _, err := io.ReadFull(reader, got); err != nil || string(got) != want.String() {
			t.Errorf("the reader gets other lines than were taken: %v", err)
		}

		_ = reader.Close()
		_, err := fmt.Fprintln(queue.Lossy(), "to a reader that has left")
		queue.Flush()
		if err != nil || dropped != refused+1 {
			t.Errorf("%d more are dropped: %v", dropped-refused, err)
		}
	})
}

func TestSlowReaderGetsALongLineAndTheNext(t *testing.T) {
	for pause, flushing := range map[time.Duration]time.Duration{
		50 * time.Millisecond: 130 * 50 * time.Millisecond,
		time.Second:           flushTimeout,
	} {
		synctest.Test(t, func(t *testing.T) {
			reader, began := &slowReader{pause: pause}, time.Now()
			queue := New(reader, func() { t.Error("a line is dropped") })

			lines := []string{"first", strings.Repeat("s", 128*pieceBytes), "last"}
			for _, line := range lines {
				_, _ = io.WriteString(queue.Lossy(), line)
			}
			queue.Flush()
			if took := time.Since(began); took < flushing || took > flushing+2*gatherPause {
				t.Errorf("the flush takes %v, want %v", took, flushing)
			}

			time.Sleep(time.Hour)
			synctest.Wait()
			if reader.got.String() != strings.Join(lines, "") {
				t.Errorf("the reader has %d bytes", reader.got.Len())
			}
		})
	}
}
