package client

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
	"iter"
	"strconv"

	"dems"
	"dems/internal/program/input"
)

// maxLineBytes is the longest line that front ends accept, which is one with a seating plan. Most other operations are
// limited to 64 KiB.
const maxLineBytes = dems.MaxPlanBytes + 1<<10

// batchLine is a line as it is sent, the same at every attempt.
type batchLine struct {
	number int
	key    string
	text   string // with its line feed
}

// lineKey generates an idempotency key from a batch's id and a line's number.
func lineKey(id string, number int) string { return id + "-" + strconv.Itoa(number) }

// addCommands adds a line to w for each command, until w is closed. It leaves malformed commands for the front end to
// reject, so that their errors arrive in order with the other responses.
func addCommands(w *window, id string, commands iter.Seq[dems.Command]) {
	var text []byte
	number := 0
	for command := range commands {
		number++
		line := batchLine{number: number}
		command.Limit = cmp.Or(command.Limit, dems.DefaultPage)

		text = append(text[:0], `{"op":"`...)
		text = append(text, command.Op.String()...)
		text = command.AppendMembers(append(text, '"'), command.Op.Parameters()|command.Extensions())
		if command.Op.Mutates() {
			line.key = command.Key
			if line.key == "" {
				line.key = lineKey(id, number)
			}
			text, _ = jsontext.AppendQuote(append(text, `,"key":`...), line.key) // invalid UTF-8 stays an invalid key
		}
		text = append(text, "}\n"...)

		line.text = string(text)
		if !w.add(line) {
			return
		}
	}
}

// addLines adds the lines of a text, until the window is closed.
func addLines(w *window, id string, text io.Reader) error {
	lines := input.NewLines(text, maxLineBytes)
	for {
		text, number, err := lines.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read line %d: %w", number, err)
		}

		if !w.add(keyed(text, number, id)) {
			return nil
		}
	}
}

// keyed returns text as a batchLine, adding an idempotency key if it has none. Anything other than a JSON object is
// left for the front end to reject.
func keyed(text []byte, number int, id string) batchLine {
	line := batchLine{number: number}

	var members struct {
		Key jsontext.Value `json:"key"`
	}
	object := bytes.TrimSpace(text)
	switch {
	case len(object) == 0 || object[0] != '{':
		// The space keeps the front end from mistaking the first bytes for a byte order mark if this line begins a
		// request.
		line.text = " " + string(text) + "\n"
	case len(text) > maxLineBytes || json.Unmarshal(text, &members) != nil:
		line.text = string(text) + "\n"
	case members.Key != nil:
		_ = json.Unmarshal(members.Key, &line.key) // the front end rejects a key that is not a string
		line.text = string(text) + "\n"
	default:
		open, comma := bytes.TrimSpace(object[:len(object)-1]), ","
		if len(open) == len("{") {
			comma = ""
		}
		line.key = lineKey(id, number)
		line.text = string(open) + comma + `"key":"` + line.key + "\"}\n"
	}
	return line
}
