package cli

import (
	"fmt"
	"strings"

	"dems"
)

// TypeFlag is the value of a flag that specifies an event type. Its key has no ID.
type TypeFlag struct{ key dems.EventKey }

func (f *TypeFlag) String() string { return f.key.TypeString() }

func (f *TypeFlag) Type() string { return "type" }

func (f *TypeFlag) Set(text string) (err error) {
	f.key, err = ParseType(text)
	return err
}

// Apply returns event with the flag's type, if it has none. It fails if event and the flag have different types.
func (f *TypeFlag) Apply(event dems.EventKey) (dems.EventKey, error) {
	singular := func(key dems.EventKey) string { return strings.TrimSuffix(key.TypeString(), "s") }

	switch {
	case event.Type == 0:
		return f.key.WithID(event.ID), nil
	case f.key.Type != 0 && singular(f.key) != singular(event):
		return event, fmt.Errorf("--type is %s, but the event is a %s: omit --type", f, event.TypeString())
	}
	return event, nil
}

// Filter returns the type and the ID that this flag and --event select. Either may be absent.
func (f *TypeFlag) Filter(event string) (dems.EventKey, error) {
	if event == "" {
		return f.key, nil
	}

	key, err := ParseEvent(event)
	if err != nil {
		return key, err
	}
	return f.Apply(key)
}
