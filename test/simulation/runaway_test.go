package simulation

import (
	"fmt"
	"os"
	"runtime"
	"runtime/metrics"
	"runtime/pprof"
	"sync"
	"time"
)

// mostBytesPerRun is about ten times the live heap of a normal run.
const mostBytesPerRun = 1 << 30

// playing has the Options of the runs in progress as its keys.
var playing sync.Map

// stopRunaway exits the process if the live heap exceeds that of any normal runs, and prints what is needed to find
// the cause. Virtual time stands still while a goroutine spins, so no timeout inside a run can stop such a loop. If the
// loop allocates, the kernel would kill the process without a trace.
func stopRunaway() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	limit := mostBytesPerRun * uint64(runtime.GOMAXPROCS(0)) // that many runs play in parallel
	for metrics.Read(live); live[0].Value.Uint64() < limit; metrics.Read(live) {
		time.Sleep(time.Second)
	}

	fmt.Printf("the live heap has grown to %d MiB\n", live[0].Value.Uint64()>>20)
	for options := range playing.Range {
		fmt.Printf("in progress: %+v\n", options)
	}
	for _, profile := range []string{"heap", "goroutine"} {
		_ = pprof.Lookup(profile).WriteTo(os.Stdout, 1) // 1 selects text; there is nowhere else to report an error
	}
	os.Exit(1)
}
