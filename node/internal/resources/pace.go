package resources

import (
	"io"
	"time"
)

const (
	// Work on the whole state goes on for paceSlice, and then rests paceRest times as long. So it takes a
	// third of one processor, and a request never waits long for it.
	paceSlice = time.Millisecond
	paceRest  = 2
	// maxRest bounds a rest. A slice that took long has waited for the disk or for other processes.
	maxRest = 10 * time.Millisecond
	// busyTime is how long after its last entry a node counts as busy. It outlasts a stall of the cluster, which
	// work without rests would prolong.
	busyTime = 500 * time.Millisecond
)

// Pacer slows work on the whole state down while the node applies entries. It belongs to one goroutine.
type Pacer struct {
	applied func() uint64

	index  uint64    // that was applied at the end of the last slice
	busy   time.Time // until then
	began  time.Time // the present slice
	rested time.Duration
}

// NewPacer returns a pacer for work that begins now. Applied returns the index of the last applied entry.
func NewPacer(applied func() uint64) *Pacer {
	return &Pacer{applied: applied, index: applied(), began: time.Now()}
}

// Pause rests if a slice is over and the node is busy. The work calls it after each small step.
func (p *Pacer) Pause() {
	now := time.Now()
	worked := now.Sub(p.began)
	if worked < paceSlice {
		return
	}

	if index := p.applied(); index != p.index {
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
