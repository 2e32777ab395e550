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

// noOperation replaces the name of the operation for work in an entry that belongs to no command, such as expiring
// holds.
const noOperation = "outside a command"

// After an entry has hung twice, its time limit is multiplied by four for each further attempt. maxStretch is the
// largest number of such multiplications. It only prevents an overflow: the limit is months by then.
const maxStretch = 10

// Execution tracks which entry and command a state machine is applying, so that a panic, hang or crash can be
// attributed to them. Each command is one step for the Watch. For each entry, the caller calls Begin, Run and End.
// Execution implements Work.
type Execution struct {
	Crashes *CrashWatch // may be nil

	watch  *Watch
	task   *Task
	hangs  func(Failure) // see Watch.Execute
	index  atomic.Uint64 // of the current entry
	op     atomic.Uint32 // the dems.Op of the current command; 0 outside a command
	number atomic.Int32  // see Command
	reach  atomic.Int64  // the state machine's estimate of how many records the current step can visit
	hung   atomic.Int32  // see Begin

	// mu ensures that a hang is either reported before Run returns, or not at all.
	mu      sync.Mutex
	hasHung bool
}

// Execute returns an Execution that w watches for the rest of its life. w calls hangs if an entry hangs.
func (w *Watch) Execute(hangs func(Failure)) *Execution {
	e := &Execution{watch: w, hangs: hangs}
	e.task = w.Begin(e)
	return e
}

// Begin announces that the entry at index is next. It starts the first step, so waiting for the state's lock is
// watched, too. hung is the number of earlier attempts that have hung. If it is two or more, the entry gets more time.
func (e *Execution) Begin(index uint64, hung int) {
	e.index.Store(index)
	e.hung.Store(int32(hung))
	e.command(0, 0)
}

// Run calls apply, which applies the current entry to machine. It returns the error of apply, or crash.ErrPanic. Once a
// hang has been reported, it returns ErrHang, even if apply eventually succeeds.
func (e *Execution) Run(machine *fsm.Machine, apply func() error) error {
	e.watch.Scale(machine.Records())
	e.task.Step()
	machine.Trace(func(op dems.Op) {
		position, _ := machine.Failed() // despite its name, this is the command that is running; -1 if none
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

// Command returns the position of the current command in its batch, counting from 1. It returns 0 outside a command.
func (e *Execution) Command() int { return int(e.number.Load()) }

// End announces that the entry has been applied, so that a later crash is not attributed to it.
func (e *Execution) End() {
	if e.Crashes.Marks(e.index.Load()) {
		e.Crashes.Unmark()
	}
}

// command starts the step for the command at position number, or for work outside a command if number is 0. Each
// command has its own time limit, so a batch of many slow commands does not count as a hang.
func (e *Execution) command(number int, op dems.Op) {
	e.number.Store(int32(number))
	e.op.Store(uint32(op))
	e.reach.Store(0)
	if index := e.index.Load(); e.Crashes.Marks(index) {
		e.task.Rest() // a slow disk is not a hang
		e.Crashes.Mark(index, e.operation())
	}
	e.task.Step()
}

// Failure returns the Failure for err, an error of the current entry.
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

// Name implements Work.
func (e *Execution) Name() string { return fmt.Sprintf("entry %d (%s)", e.index.Load(), e.operation()) }

// Limit implements Work. The limit of a command grows with the number of records that it can visit. Work outside a
// command is assumed to visit the whole state.
func (e *Execution) Limit() time.Duration {
	records := e.reach.Load()
	if e.Command() == 0 {
		records += e.watch.records.Load()
	}
	stretch := min(max(e.hung.Load()-Chances+1, 0), maxStretch)
	return limitFor(records) << (2 * stretch)
}

// Hangs implements Work. It reports the hang, unless the step has finished while the Watch was logging it.
func (e *Execution) Hangs() {
	e.mu.Lock()
	defer e.mu.Unlock()

	if e.task.step.Load() == e.task.seen {
		e.hasHung = true
		e.hangs(e.Failure(ErrHang))
	}
}
