package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/internal/commandline"
)

func (p *program) typeCommand() *cobra.Command {
	var label string
	add := p.operation(dems.AddType, "add NAME", "Add a type of events, or give it another label", `
  demsctl --user TORM2345 type add play
  demsctl --user TORM2345 type add kids --label "Children's theatre"`,
		func(c *dems.Command, arguments []string) (err error) {
			c.Event, err = parseType(arguments[0])
			c.Label = label
			return err
		})
	add.Long = `Add a type of events to all cities, or give one another label. It is for managers. NAME has 2 to 32
letters and digits; capitals, spaces, hyphens and underscores do not count. Write it in the singular:
commands then take the plural, too. A type cannot be removed or renamed.`
	add.Flags().StringVar(&label, "label", "", "the `text` that people see for it (default: the one that it has)")
	commandline.KeepQuotes(add.Flags().Lookup("label"))

	list := &cobra.Command{Use: "list", Short: "List the types", Example: "  demsctl type list", RunE: p.listTypes}

	command := &cobra.Command{Use: "type", Short: "List the types of events; managers add them", Example: list.Example}
	command.AddCommand(add, list)
	return command
}

func (p *program) listTypes(command *cobra.Command, _ []string) error {
	api, err := p.connect()
	if err != nil {
		return err
	}
	list, err := api.Types(command.Context())
	if err != nil {
		return err
	}

	return p.emitText(list.Body, func(page io.Writer) {
		fmt.Fprintln(page, "TYPE\tLABEL")
		for _, named := range list.Types {
			fmt.Fprintf(page, "%s\t%s\n", named.Name, named.Label)
		}
	})
}

// typeNames returns the names of the cluster's types, or the three if it does not say at once.
func (p *program) typeNames(ctx context.Context) (known []string) {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()

	three := names(dems.EventTypes[:])
	api, err := p.connect()
	if err != nil {
		return three
	}
	list, err := api.Types(ctx)
	if err != nil {
		return three
	}

	for _, named := range list.Types {
		known = append(known, named.Name)
	}
	return known
}

// suggestType adds the nearest of the cluster's types to a front end's refusal of a type.
func (p *program) suggestType(ctx context.Context, err error) {
	failed, ok := errors.AsType[*client.Error](err)
	if !ok || failed.Code != dems.InvalidEventType || failed.Status == 0 || p.output == "json" {
		return
	}

	quoted, _ := strconv.QuotedPrefix(failed.Detail)
	refused, err := strconv.Unquote(quoted)
	if err != nil {
		return
	}

	if near := commandline.DidYouMean(refused, p.typeNames(ctx)...); near != "" {
		failed.Detail = fmt.Sprintf("%s is not valid%s %s", quoted, near, failed.Code.Advice())
	}
}

// typeFlag is the value of a flag that names a type. Its key has no ID.
type typeFlag struct{ key dems.EventKey }

func (f *typeFlag) String() string { return f.key.TypeString() }

func (f *typeFlag) Type() string { return "type" }

func (f *typeFlag) Set(text string) (err error) {
	f.key, err = parseType(text)
	return err
}

// apply gives the flag's type to an event that has none. One that has a type must not have another.
func (f *typeFlag) apply(event dems.EventKey) (dems.EventKey, error) {
	singular := func(key dems.EventKey) string { return strings.TrimSuffix(key.TypeString(), "s") }

	switch {
	case event.Type == 0:
		return f.key.WithID(event.ID), nil
	case f.key.Type != 0 && singular(f.key) != singular(event):
		return event, fmt.Errorf("--type says %s, and the event is a %s: leave --type out", f, event.TypeString())
	}
	return event, nil
}

// filter returns the type and the ID that this flag and --event select. Either may be absent.
func (f *typeFlag) filter(event string) (dems.EventKey, error) {
	if event == "" {
		return f.key, nil
	}

	key, err := parseEvent(event)
	if err != nil {
		return key, err
	}
	return f.apply(key)
}
