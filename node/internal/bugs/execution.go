package bugs

import (
	"errors"
	"fmt"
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

	watch *Watch
	task  *Task
	hangs func(Failure)
	index atomic.Uint64
	op    atomic.Uint32 // a dems.Op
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
	e.command(0)
}

// Run calls apply, which applies the entry to a machine. It returns its error, or crash.ErrPanic.
func (e *Execution) Run(machine *fsm.Machine, apply func() error) error {
	e.task.Step()
	defer e.task.Rest()

	machine.Trace(e.command)
	e.watch.Scale(machine.Records())
	return crash.Catch(e.watch.logger, "an entry of the log", apply)
}

// End says that a crash is no longer the fault of the entry.
func (e *Execution) End() {
	if e.Crashes.Marks(e.index.Load()) {
		e.Crashes.Unmark()
	}
}

// command begins a step for each command, so a batch of many long ones is no hang.
func (e *Execution) command(op dems.Op) {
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
func (e *Execution) Hangs()               { e.hangs(e.Failure(ErrHang)) }
