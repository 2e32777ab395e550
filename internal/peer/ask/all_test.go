package ask

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ended atomic.Int32
		question := func(ctx context.Context, seconds int) error {
			select {
			case <-time.After(time.Duration(seconds) * time.Second):
				return nil
			case <-ctx.Done():
				ended.Add(1)
				return ctx.Err()
			}
		}
		everybody := []int{3, 1, 1000, 2}
		var answered []int
		for from, err := range All(t.Context(), everybody, question) {
			if err != nil {
				t.Errorf("%d: %v", from, err)
			}
			if answered = append(answered, from); len(answered) == 3 {
				break
			}
		}
		if !slices.Equal(answered, []int{1, 2, 3}) || ended.Load() != 1 {
			t.Errorf("answers of %v; %d questions were ended", answered, ended.Load())
		}
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		late := 0
		for _, err := range All(ctx, everybody, question) {
			if errors.Is(err, context.DeadlineExceeded) {
				late++
			}
		}
		if late != 3 {
			t.Errorf("%d of %v missed the deadline", late, everybody)
		}
	})
}
