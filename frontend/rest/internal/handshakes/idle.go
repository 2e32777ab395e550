package handshakes

import (
	"bytes"
	"os"
	"runtime"
	"runtime/metrics"
)

// Processors watches the load of the machine. The zero value is ready to use, by one goroutine at a time.
type Processors struct {
	idle []byte // the machine's idle time at the last look, as text
}

// HasIdled implements Turns.HasIdled.
//
// The machine counts, because a node often shares it. The process counts, too, because it may be confined to a part of
// the machine. Only Linux tells the former.
func (p *Processors) HasIdled() bool {
	before := p.idle
	uptime, err := os.ReadFile("/proc/uptime")
	_, p.idle, _ = bytes.Cut(uptime, []byte(" "))
	isTold := err == nil && !bytes.HasPrefix(p.idle, []byte("0.00")) // some sandboxes count nothing
	if isTold && bytes.Equal(p.idle, before) {
		return false
	}

	runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(runnable)
	return runnable[0].Value.Uint64() < uint64(runtime.GOMAXPROCS(0))
}
