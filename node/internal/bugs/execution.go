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

// From the third try on, each has four times as long as the one before. maxStretch is how often that happens. It only
// keeps the limit from overflowing, and gives an entry months.
const maxStretch = 10

// Execution follows a state machine through the entries of a log, so that a failure can be named. It implements Work.
type Execution struct {
	Crashes *CrashWatch // may be nil

	watch  *Watch
	task   *Task
	hangs  func(Failure)
	index  atomic.Uint64
	op     atomic.Uint32 // a dems.Op
	number atomic.Int32  // see Command
	reach  atomic.Int64  // how many records the present step can visit
	hung   atomic.Int32  // see Begin

	mu      sync.Mutex // a hang is either reported before Run returns, or not at all
	hasHung bool
}

// Execute returns an execution that lasts as long as the watch. Hangs is called if an entry does.
func (w *Watch) Execute(hangs func(Failure)) *Execution {
	e := &Execution{watch: w, hangs: hangs}
	e.task = w.Begin(e)
	return e
}

// Begin says that the entry at index is next. The wait for the machine counts as its first step. The entry gets more
// time if hung, the number of earlier tries that have hung, is two or more.
func (e *Execution) Begin(index uint64, hung int) {
	e.index.Store(index)
	e.hung.Store(int32(hung))
	e.command(0, 0)
}

// Run calls apply, which applies the entry to a machine. It returns its error, or crash.ErrPanic. Once a hang has been
// reported, it returns ErrHang, even if apply has succeeded.
func (e *Execution) Run(machine *fsm.Machine, apply func() error) error {
	e.watch.Scale(machine.Records())
	e.task.Step()
	machine.Trace(func(op dems.Op) {
		position, _ := machine.Failed()
		e.command(position+1, op)
	})
	machine.TraceReach(func(records int) { e.reach.Add(int64(records)) })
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
	e.reach.Store(0)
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
		failure.Cause, failure.Ends = Hangs, int(e.hung.Load())
	}
	return failure
}

func (e *Execution) operation() string {
	if op := dems.Op(e.op.Load()); op != 0 {
		return op.String()
	}
	return noOperation
}

func (e *Execution) Name() string { return fmt.Sprintf("entry %d (%s)", e.index.Load(), e.operation()) }

// Limit implements Work. A command has time for the records that it can visit, and the rest of an entry for all.
func (e *Execution) Limit() time.Duration {
	records := e.reach.Load()
	if e.Command() == 0 {
		records += e.watch.records.Load()
	}
	stretch := min(max(e.hung.Load()-Chances+1, 0), maxStretch)
	return limitFor(records) << (2 * stretch)
}

// Hangs reports the hang, unless the step has ended while the watch was logging it.
func (e *Execution) Hangs() {
	e.mu.Lock()
	defer e.mu.Unlock()

	if e.task.step.Load() == e.task.seen {
		e.hasHung = true
		e.hangs(e.Failure(ErrHang))
	}
}
