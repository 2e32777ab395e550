package bugs

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dems/internal/program/crash"
	"dems/internal/wait"
)

const (
	// A step may take StepLimit, and recordLimit more for each record that it can visit. The longest lawful step, the
	// removal of an event, takes some microseconds for each of its tickets.
	StepLimit   = 15 * time.Second
	recordLimit = 200 * time.Microsecond

	// The watch looks once in idleTick, and once in stallTick while a task stands still. A tick counts for longestTick
	// at most. So time in which the process was paused, throttled or swapped out hardly counts.
	idleTick    = 200 * time.Millisecond
	stallTick   = 10 * time.Millisecond
	longestTick = 25 * time.Millisecond
)

// ErrHang is the error of work that has stood still for its limit.
var ErrHang = errors.New("it hangs")

// Work is what a Task watches. The watch calls its methods beside the work, and only if that stands still.
type Work interface {
	// Name names the present step. Equal steps have equal names.
	Name() string
	// Limit returns how long the present step may take.
	Limit() time.Duration
	// Hangs is called once if it takes longer.
	Hangs()
}

// Watch notices work that hangs. Its methods are safe for concurrent use.
type Watch struct {
	logger  *slog.Logger
	records atomic.Int64
	hanging atomic.Pointer[[]string] // the names of the steps that hang, in order

	mu       sync.Mutex
	tasks    map[*Task]struct{}
	panicked []string // the names of the work of Keep
}

// NewWatch returns a watch, which notices nothing until Run.
func NewWatch(logger *slog.Logger) *Watch {
	w := &Watch{logger: logger, tasks: map[*Task]struct{}{}}
	w.hanging.Store(new([]string))
	return w
}

// Scale takes the number of records of the state.
func (w *Watch) Scale(records int) { w.records.Store(int64(records)) }

// limitFor returns how long a step may take that can visit so many records.
func limitFor(records int64) time.Duration { return StepLimit + time.Duration(records)*recordLimit }

// Hanging returns the names of the steps that hang now. The caller must not change them.
func (w *Watch) Hanging() []string { return *w.hanging.Load() }

// Begin watches work until End. The task rests at first.
func (w *Watch) Begin(work Work) *Task {
	w.mu.Lock()
	defer w.mu.Unlock()

	t := &Task{work: work}
	w.tasks[t] = struct{}{}
	return t
}

// End forgets a task.
func (w *Watch) End(t *Task) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.tasks, t)
}

// Run watches the tasks until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	for tick, last := idleTick, time.Now(); wait.For(ctx, tick); last = time.Now() {
		passed := min(time.Since(last), longestTick)

		tick = idleTick
		var hanging []string
		for _, t := range w.all() {
			switch w.check(t, passed); {
			case t.hangs:
				hanging = append(hanging, t.work.Name())
			case t.stalledFor > 0:
				tick = stallTick
			}
		}
		slices.Sort(hanging)
		w.hanging.Store(new(slices.Compact(hanging)))
	}
}

func (w *Watch) all() []*Task {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.tasks))
}

// check adds some time to a task that stands still, and reports the task when it reaches its limit.
func (w *Watch) check(t *Task, passed time.Duration) {
	if step := t.step.Load(); step == resting || step != t.seen {
		t.seen, t.stalledFor, t.hangs = step, 0, false
		return
	}

	t.stalledFor += passed
	if t.hangs || t.stalledFor < t.work.Limit() {
		return
	}

	var stacks strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // equal stacks are listed once; a Builder never fails
	w.logger.Error("work hangs on this node, because of a bug in DEMS or a stalled machine",
		"in", t.work.Name(), "for", t.stalledFor.Round(time.Second), "stacks", stacks.String())
	t.hangs = true
	t.work.Hangs()
}

// Do calls work that holds no lock, and returns its error, crash.ErrPanic or ErrHang. Work that hangs goes on after
// the call. Until it ends, other work of that name fails at once, so that it does not take one processor after another.
func (w *Watch) Do(name string, work func(*Task) error) error {
	if slices.Contains(w.Hanging(), name) {
		return ErrHang
	}

	separate := &separateWork{name: name, watch: w, hung: wait.NewSignal()}
	done := make(chan error, 1)
	go func() {
		t := w.Begin(separate)
		defer w.End(t)

		t.Step()
		done <- crash.Catch(w.logger, name, func() error { return work(t) })
	}()

	select {
	case err := <-done:
		return err
	case <-separate.hung:
		return ErrHang
	}
}

// Keep is Do for work that goes on as long as the node. After a panic the node does without it, and Failed names it.
func (w *Watch) Keep(name string, work func(*Task)) {
	err := w.Do(name, func(t *Task) error {
		t.Rest()
		work(t)
		return nil
	})

	if errors.Is(err, crash.ErrPanic) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.panicked = append(w.panicked, name)
	}
}

// Failed names the work that hangs, and the work of Keep that has panicked. It returns "" if there is none.
func (w *Watch) Failed() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Join(slices.Concat(w.panicked, w.Hanging()), ", ")
}

// separateWork is the Work of Do.
type separateWork struct {
	name  string
	watch *Watch
	hung  wait.Signal
}

func (a *separateWork) Name() string         { return a.name }
func (a *separateWork) Limit() time.Duration { return limitFor(a.watch.records.Load()) }
func (a *separateWork) Hangs()               { a.hung.Set() }

// IsFailure reports whether an error is that of a panic or a hang.
func IsFailure(err error) bool { return errors.Is(err, crash.ErrPanic) || errors.Is(err, ErrHang) }
