// Package history records what the clients of a drill saw: operations, with the times of their
// calls and returns. It owns the recorder that clients share and the file that keeps a history. It
// judges nothing and starts no goroutine.
package history

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"dems"
)

// Outcome is the state of an operation, as its client knows it; "" while it is under way.
type Outcome string

const (
	Answered Outcome = "answered" // there is a definite answer: a success, or a refusal by the rules
	Failed   Outcome = "failed"   // it was certainly not applied, and never will be
	Unknown  Outcome = "unknown"  // it may have been applied at any time since the call, or may still be
)

// Operation is one operation as its client saw it. All its attempts have one key, so one effect.
type Operation struct {
	Number uint64        `json:"number"` // in the order of the calls, from 1
	Group  int           `json:"group"`  // of events and customers; groups never change each other's answers
	Client int           `json:"client"` // a client waits for one answer at a time
	Call   time.Duration `json:"call"`   // since the history began, in nanoseconds
	// Return is when the outcome was known; of an unknown one, when its client gave up.
	Return  time.Duration `json:"return"`
	Command dems.Command  `json:"command,omitzero"` // without a time, which the front end sets
	Outcome Outcome       `json:"outcome"`
	Result  dems.Result   `json:"result,omitzero"` // lists have the events of the group alone
	Error   string        `json:"error,omitempty"` // the client's error, if there was no answer
	Sent    time.Time     `json:"sent,omitzero"`   // the call by the client's clock, which says when holds are due

	// Settings, in place of a command, are in force from some instant of the operation on, in all groups.
	// Before the first such operation the default ones are.
	Settings *dems.Settings `json:"settings,omitzero"`
}

// String describes an operation, with command and result as they stand in a file.
func (o *Operation) String() string {
	text := fmt.Sprintf("operation %d of group %d, sent by client %d at %.6f s, %s", o.Number, o.Group, o.Client,
		o.Call.Seconds(), JSON(o.Command))
	if o.Settings != nil {
		text = fmt.Sprintf("operation %d, sent at %.6f s, the settings %s", o.Number, o.Call.Seconds(), JSON(o.Settings))
	}

	switch o.Outcome {
	case Answered:
		return text + fmt.Sprintf(", answered at %.6f s: %s", o.Return.Seconds(), JSON(o.Result))
	case Failed:
		return text + fmt.Sprintf(", failed at %.6f s: %s", o.Return.Seconds(), o.Error)
	}
	return text + ", whose outcome is unknown"
}

func JSON(value any) string {
	text, _ := json.Marshal(value) // commands and results can always be written
	return string(text)
}

// Counts says how operations fared, each counted once with all its attempts.
type Counts struct {
	Tried        uint64 `json:"tried"`
	Acknowledged uint64 `json:"acknowledged"` // done
	Refused      uint64 `json:"refused"`      // by the rules, which is an answer too
	Failed       uint64 `json:"failed"`       // certainly not applied
	Unknown      uint64 `json:"unknown"`      // may have been applied
}

// Answered returns how many operations were done or refused.
func (c Counts) Answered() uint64 { return c.Acknowledged + c.Refused }

// Count counts operations that have an outcome.
func Count(operations []Operation) Counts {
	counts := Counts{Tried: uint64(len(operations))}
	for i := range operations {
		*counts.of(&operations[i])++
	}
	return counts
}

// of returns the count that an operation belongs to besides Tried.
func (c *Counts) of(o *Operation) *uint64 {
	switch {
	case o.Outcome == Failed:
		return &c.Failed
	case o.Outcome == Unknown:
		return &c.Unknown
	case o.Result.Code == dems.OK:
		return &c.Acknowledged
	}
	return &c.Refused
}

// Write writes a history: a line of JSON for each operation.
func Write(w io.Writer, operations []Operation) error {
	buffer := bufio.NewWriter(w)
	encoder := json.NewEncoder(buffer)
	for i := range operations {
		if err := encoder.Encode(&operations[i]); err != nil {
			return fmt.Errorf("operation %d: %w", operations[i].Number, err)
		}
	}
	return buffer.Flush()
}
