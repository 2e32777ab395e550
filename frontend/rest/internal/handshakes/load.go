package handshakes

import (
	"bytes"
	"os"
	"runtime"
	"runtime/metrics"
)

// Load is how much the processors have to do.
type Load uint8

// The loads.
const (
	Idle   Load = iota // some have had nothing to do
	Busy               // they work, perhaps for other programs
	Behind             // goroutines of this process wait for them
)

// Processors watches the load of the machine. The zero value is ready to use, by one goroutine at a time.
type Processors struct {
	idle []byte // the machine's idle time at the last look, as text
}

// Load implements Turns.Load.
//
// The machine counts, because a node often shares it. The process counts, too, because it may be confined to a part of
// the machine. Only Linux tells the former.
func (p *Processors) Load() Load {
	before := p.idle
	uptime, err := os.ReadFile("/proc/uptime")
	_, p.idle, _ = bytes.Cut(uptime, []byte(" "))
	isTold := err == nil && !bytes.HasPrefix(p.idle, []byte("0.00")) // some sandboxes count nothing

	runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(runnable)
	switch {
	case runnable[0].Value.Uint64() > uint64(runtime.GOMAXPROCS(0)):
		return Behind
	case isTold && bytes.Equal(p.idle, before):
		return Busy
	}
	return Idle
}
