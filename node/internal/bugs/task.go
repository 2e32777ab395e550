package bugs

import (
	"io"
	"sync/atomic"
	"time"
)

// Task is the progress of some work. One goroutine at a time calls its methods.
type Task struct {
	work  Work
	steps uint64
	step  atomic.Uint64 // the number of the present one, or resting

	// The rest belongs to Watch.Run.

	seen       uint64
	stalledFor time.Duration
	hangs      bool
}

const resting = 0

// Step says that the next step begins.
func (t *Task) Step() {
	t.steps++
	t.step.Store(t.steps)
}

// After returns a function that rests during a pause, and then begins the next step.
func (t *Task) After(pause func()) func() {
	return func() {
		t.Rest()
		pause()
		t.Step()
	}
}

// Rest says that the work waits, for the disk or the network, until the next Step. That may take any time.
func (t *Task) Rest() { t.step.Store(resting) }

// Writer returns a writer that rests during each write.
func (t *Task) Writer(to io.Writer) io.Writer { return restingWriter{to, t} }

type restingWriter struct {
	to   io.Writer
	task *Task
}

func (w restingWriter) Write(data []byte) (int, error) {
	w.task.Rest()
	defer w.task.Step()
	return w.to.Write(data)
}
