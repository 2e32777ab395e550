package client

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"iter"
	"strconv"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"dems"
	"dems/internal/program/input"
)

// maxLineBytes is the longest line that front ends read. That is a plan's; most others have at most 64 KiB.
const maxLineBytes = dems.MaxPlanBytes + 1<<10

// batchLine is a line as it is sent, the same at every attempt.
type batchLine struct {
	number int
	key    string
	text   string // with its line feed
}

// lineKey returns the key of a line that has none of its own.
func lineKey(id string, number int) string { return id + "-" + strconv.Itoa(number) }

// addCommands adds a line for each command, until the window is closed. The front end refuses a
// malformed command, so that its answer comes in its turn.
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

// keyed returns a line with a key. Anything but a JSON object is left for the front end to refuse.
func keyed(text []byte, number int, id string) batchLine {
	line := batchLine{number: number}

	var members struct {
		Key jsontext.Value `json:"key"`
	}
	object := bytes.TrimSpace(text)
	switch {
	case len(object) == 0 || object[0] != '{':
		// At the start of a request, the first bytes could be taken for a byte order mark.
		line.text = " " + string(text) + "\n"
	case len(text) > maxLineBytes || json.Unmarshal(text, &members) != nil:
		line.text = string(text) + "\n"
	case members.Key != nil:
		_ = json.Unmarshal(members.Key, &line.key) // the front end refuses what is no string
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
