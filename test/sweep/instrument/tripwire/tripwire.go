// Package tripwire is the switch that package instrument puts at the top of every function. Only instrumented binaries
// and the sweep import it. It imports only the standard library, so that every package can import it.
//
// An instrumented server with the environment variable DEMS_SWEEP_DIR has one goroutine that waits for Signal.
package tripwire

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Fault is what an armed function does whenever it is called.
type Fault string

// The faults. Record is for discovery: it breaks nothing, and applies to every function.
const (
	Panic  Fault = "panic"
	Hang   Fault = "hang"
	Error  Fault = "error"
	Slow   Fault = "slow"
	Record Fault = "record"
)

const (
	// Variable is the environment variable with the directory in which the sweep and its servers exchange files.
	Variable = "DEMS_SWEEP_DIR"
	// Signal makes a running server read the file that Arm has written. A server also reads it when it starts.
	Signal = syscall.SIGUSR2
	// Delay is how long each call takes with the fault Slow.
	Delay = 500 * time.Millisecond
)

// Arm permanently breaks function in the server with the ID server. If the server is running, send it Signal afterwards.
func Arm(dir, server string, fault Fault, function string) error {
	name := faultFile(dir, server)
	if err := os.WriteFile(name+".new", []byte(string(fault)+" "+function), 0o644); err != nil {
		return err
	}
	return os.Rename(name+".new", name)
}

// HasLoaded reports whether server has read its fault.
func HasLoaded(dir, server string) bool {
	_, err := os.Stat(hitsFile(dir, server))
	return err == nil
}

// Hits returns the armed functions that server has called. After a restart, a function can be listed again.
func Hits(dir, server string) []string {
	data, _ := os.ReadFile(hitsFile(dir, server)) // a correct server has no such file
	return strings.Fields(string(data))
}

func faultFile(dir, server string) string { return filepath.Join(dir, server+".fault") }
func hitsFile(dir, server string) string  { return filepath.Join(dir, server+".hits") }

// wire is the fault of this process.
type wire struct {
	fault    Fault
	function string
	hits     *os.File
	recorded sync.Map // the functions that this process has written to hits
}

var armed atomic.Pointer[wire]

func init() {
	dir := os.Getenv(Variable)
	at := slices.Index(os.Args, "--id")
	if dir == "" || at < 0 || at+1 == len(os.Args) {
		return
	}
	server := os.Args[at+1]

	// In this order, a fault that is armed while the process starts is not missed.
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, Signal)
	load(dir, server)
	go func() {
		for range signals {
			load(dir, server)
		}
	}()
}

func load(dir, server string) {
	data, err := os.ReadFile(faultFile(dir, server))
	if err != nil {
		return // this server is correct so far
	}
	fault, function, _ := strings.Cut(string(data), " ")
	hits, err := os.OpenFile(hitsFile(dir, server), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		panic(err)
	}
	armed.Store(&wire{fault: Fault(fault), function: function, hits: hits})
}

// IsArmed reports whether this process has a fault. If so, every function calls Trip.
func IsArmed() bool { return armed.Load() != nil }

// Trip causes the fault if function is the armed one. It returns an error only for the fault Error.
func Trip(function string) error {
	w := armed.Load()
	if w.fault != Record && w.function != function {
		return nil
	}
	w.record(function)

	switch w.fault {
	case Panic:
		panic("the sweep broke " + function)
	case Hang:
		select {}
	case Error:
		return errors.New("the sweep broke " + function)
	case Slow:
		time.Sleep(Delay)
	}
	return nil
}

// record writes the first call of function to a file immediately, because the fault may kill the process.
func (w *wire) record(function string) {
	if _, isKnown := w.recorded.Load(function); isKnown {
		return
	}
	if _, err := w.hits.WriteString(function + "\n"); err != nil {
		fmt.Fprintln(os.Stderr, "the sweep cannot record a call:", err)
	}
	w.recorded.Store(function, true)
}
