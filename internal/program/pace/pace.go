// Package pace makes long work leave most of a processor to the requests that a server has meanwhile. It never slows
// an idle server down, and starts no goroutine.
package pace

import (
	"io"
	"time"
)

const (
	// Work continues for paceSlice, and then rests paceRest times as long. So it takes a third of one processor, and a
	// request never waits long for it.
	paceSlice = time.Millisecond
	paceRest  = 2
	// maxRest bounds a rest. A slice that took long has waited for the disk or for other processes.
	maxRest = 10 * time.Millisecond
	// busyTime is how long after its last request a server counts as busy. It outlasts a stall of the cluster, which
	// work without rests would prolong.
	busyTime = 500 * time.Millisecond
)

// Pacer slows long work down while the server is busy. It belongs to one goroutine.
type Pacer struct {
	progress func() uint64

	index  uint64    // the progress at the end of the last slice
	busy   time.Time // the server counts as busy until then
	began  time.Time // when the current slice began
	rested time.Duration
}

// New returns a pacer for work that begins now. progress returns a number that changes with the server's other work,
// such as the index of the last applied entry.
func New(progress func() uint64) *Pacer {
	return &Pacer{progress: progress, index: progress(), began: time.Now()}
}

// Pause rests if a slice is over and the server is busy. The work calls it after each small step.
func (p *Pacer) Pause() {
	now := time.Now()
	worked := now.Sub(p.began)
	if worked < paceSlice {
		return
	}

	if index := p.progress(); index != p.index {
		p.index, p.busy = index, now.Add(busyTime)
	}
	if now.Before(p.busy) {
		time.Sleep(min(paceRest*worked, maxRest))
	}

	p.began = time.Now()
	p.rested += p.began.Sub(now)
}

// Rested returns how long the work has paused.
func (p *Pacer) Rested() time.Duration { return p.rested }

// Writer returns a writer that calls Pause after each write.
func (p *Pacer) Writer(to io.Writer) io.Writer { return pacedWriter{to, p} }

type pacedWriter struct {
	to    io.Writer
	pacer *Pacer
}

func (w pacedWriter) Write(data []byte) (int, error) {
	defer w.pacer.Pause()
	return w.to.Write(data)
}
