package work

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, slots, ended := NewGroup(), make(chan struct{}, 2), new(atomic.Int32)
		if w.StartLimited(slots, func(context.Context) {}) {
			t.Error("started before open")
		}
		w.Open()
		for i, want := range []bool{true, true, false} { // there are two slots
			got := w.StartLimited(slots, func(ctx context.Context) {
				<-ctx.Done()
				time.Sleep(time.Second) // Stop has to wait for this
				ended.Add(1)
			})
			if got != want {
				t.Errorf("worker %d started: %v", i, got)
			}
		}
		bound, cancel := w.Bind(context.Background()) // Stop also cancels this context
		defer cancel()
		w.Stop()
		synctest.Wait()
		if ended.Load() != 2 || len(slots) != 0 || bound.Err() == nil {
			t.Errorf("after stop, %d have ended, %d slots are taken, a bound context says %v",
				ended.Load(), len(slots), bound.Err())
		}
		if w.Start(func(context.Context) {}) {
			t.Error("started after stop")
		}
	})
}
