package history

import (
	"bufio"
	jsonv1 "encoding/json"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"

	"dems"
)

// maxLineBytes bounds a line of a file. A list of a thousand events fits many times.
const maxLineBytes = 1 << 20

// Read reads what Write wrote, or a history written by the prototype (commit 0efb4f2). The error names the line.
func Read(r io.Reader) ([]Operation, error) {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxLineBytes)

	var operations []Operation
	var head legacyHead
	decode := decodeOperation
	line := 1
	last := uint64(0)
	for ; lines.Scan(); line++ {
		if line == 1 && head.decode(lines.Bytes()) {
			decode = decodeLegacyOperation
			continue
		}

		o, err := decode(lines.Bytes())
		if err == nil {
			err = o.check(last)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		operations, last = append(operations, o), o.Number
	}

	switch {
	case lines.Err() != nil:
		return nil, fmt.Errorf("line %d: %w", line, lines.Err())
	case head != legacyHead{} && head.Operations != len(operations):
		return nil, fmt.Errorf("line 1 announces %d operations, and %d follow", head.Operations, len(operations))
	case line == 1:
		return nil, errors.New("it is empty")
	}
	return operations, nil
}

func decodeOperation(line []byte) (o Operation, err error) {
	err = json.Unmarshal(line, &o, json.RejectUnknownMembers(true), jsonv1.FormatDurationAsNano(true))
	return o, err
}

// check validates an operation that was read from a file. last is the number of the previous operation.
func (o *Operation) check(last uint64) error {
	switch {
	case o.Number <= last:
		return fmt.Errorf("number %d after %d", o.Number, last)
	case o.Group < 0 || o.Client < 0:
		return fmt.Errorf("group %d or client %d is negative", o.Group, o.Client)
	case o.Call < 0 || o.Return < o.Call:
		return fmt.Errorf("called at %s, returned at %s", o.Call, o.Return)
	case o.Outcome != Answered && o.Outcome != Failed && o.Outcome != Unknown:
		return fmt.Errorf("the outcome %.40q is not answered, failed or unknown", o.Outcome)
	case o.Settings != nil && o.Command != dems.Command{}:
		return errors.New("there are both settings and a command")
	case o.Settings != nil:
		return o.Settings.Validate()
	case !o.Command.Op.Valid():
		return errors.New("there is no operation")
	}
	return nil
}
