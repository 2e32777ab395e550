package bugs

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"dems"
	"dems/fsm"
	"dems/internal/program/crash"
)

// noOperation stands for the parts of an entry that are no command, such as the expiry of holds.
const noOperation = "outside a command"

// Execution follows a state machine through the entries of a log, so that a failure can be named. It implements Work.
type Execution struct {
	Crashes *CrashWatch // may be nil

	watch  *Watch
	task   *Task
	hangs  func(Failure)
	index  atomic.Uint64
	op     atomic.Uint32 // a dems.Op
	number atomic.Int32  // see Command

	mu      sync.Mutex // a hang is either reported before Run returns, or not at all
	hasHung bool
}

// Execute returns an execution that lasts as long as the watch. Hangs is called if an entry does.
func (w *Watch) Execute(hangs func(Failure)) *Execution {
	e := &Execution{watch: w, hangs: hangs}
	e.task = w.Begin(e)
	return e
}

// Begin says that the entry at an index is next. The wait for the machine counts as its first step.
func (e *Execution) Begin(index uint64) {
	e.index.Store(index)
	e.command(0, 0)
}

// Run calls apply, which applies the entry to a machine. It returns its error, or crash.ErrPanic. Once a hang has been
// reported, it returns ErrHang, even if apply has succeeded.
func (e *Execution) Run(machine *fsm.Machine, apply func() error) error {
	e.task.Step()
	machine.Trace(func(op dems.Op) {
		position, _ := machine.Failed()
		e.command(position+1, op)
	})
	e.watch.Scale(machine.Records())
	err := crash.Catch(e.watch.logger, "an entry of the log", apply)

	e.mu.Lock()
	defer e.mu.Unlock()
	e.task.Rest()
	if e.hasHung {
		return ErrHang
	}
	return err
}

// Command returns the number of the present command in its batch, from 1, or 0.
func (e *Execution) Command() int { return int(e.number.Load()) }

// End says that a crash is no longer the fault of the entry.
func (e *Execution) End() {
	if e.Crashes.Marks(e.index.Load()) {
		e.Crashes.Unmark()
	}
}

// command begins a step for each command, so a batch of many long ones is no hang.
func (e *Execution) command(number int, op dems.Op) {
	e.number.Store(int32(number))
	e.op.Store(uint32(op))
	if index := e.index.Load(); e.Crashes.Marks(index) {
		e.task.Rest()
		e.Crashes.Mark(index, e.operation())
	}
	e.task.Step()
}

// Failure describes an error of the last entry.
func (e *Execution) Failure(err error) Failure {
	failure := Failure{Index: e.index.Load(), Operation: e.operation(), Cause: Breaks}
	switch {
	case errors.Is(err, crash.ErrPanic):
		failure.Cause = Panics
	case errors.Is(err, ErrHang):
		failure.Cause = Hangs
	}
	return failure
}

func (e *Execution) operation() string {
	if op := dems.Op(e.op.Load()); op != 0 {
		return op.String()
	}
	return noOperation
}

func (e *Execution) Name() string         { return fmt.Sprintf("entry %d (%s)", e.index.Load(), e.operation()) }
func (e *Execution) Limit() time.Duration { return e.watch.Limit() }

// Hangs reports the hang, unless the step has ended while the watch was logging it.
func (e *Execution) Hangs() {
	e.mu.Lock()
	defer e.mu.Unlock()

	if e.task.step.Load() == e.task.seen {
		e.hasHung = true
		e.hangs(e.Failure(ErrHang))
	}
}
