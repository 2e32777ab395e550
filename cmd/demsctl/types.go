package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
)

func typeCommand(p *cli.Program) *cobra.Command {
	var label string
	add := operation(p, dems.AddType, "add NAME", "Add an event type, or change its label", `
  demsctl --user TORM2345 type add play
  demsctl --user TORM2345 type add kids --label "Children's theatre"`,
		func(c *dems.Command, arguments []string) (err error) {
			c.Event, err = cli.ParseType(arguments[0])
			c.Label = label
			return err
		})
	add.Long = `Add an event type for all cities, or change the label of an existing type. Only managers can do
this. A type cannot be removed or renamed.

NAME must have 2 to 32 letters and digits. It is not case-sensitive, and spaces, hyphens and
underscores are ignored. Use the singular, because commands then accept the plural as well.`
	add.Flags().StringVar(&label, "label", "", "display `name` of the type (default: keep the current label)")
	commandline.KeepQuotes(add.Flags().Lookup("label"))

	list := &cobra.Command{
		Use: "list", Short: "List event types", Example: "  demsctl type list",
		RunE: func(command *cobra.Command, _ []string) error { return listTypes(p, command) },
	}

	command := &cobra.Command{Use: "type", Short: "List and add event types", Example: list.Example}
	command.AddCommand(add, list)
	return command
}

func listTypes(p *cli.Program, command *cobra.Command) error {
	api, err := p.Connect()
	if err != nil {
		return err
	}
	list, err := api.Types(command.Context())
	if err != nil {
		return err
	}

	return p.EmitText(list.Body, func(page io.Writer) {
		fmt.Fprintln(page, "TYPE\tLABEL")
		for _, named := range list.Types {
			fmt.Fprintf(page, "%s\t%s\n", named.Name, named.Label)
		}
	})
}

// typeNames returns the names of the cluster's event types, or the built-in ones if it doesn't respond quickly.
func typeNames(p *cli.Program, ctx context.Context) (known []string) {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()

	three := cli.Names(dems.EventTypes[:])
	api, err := p.Connect()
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

// suggestType adds a "did you mean" hint to err if a front end rejected an event type that resembles an existing one.
func suggestType(p *cli.Program, ctx context.Context, err error) {
	failed, ok := errors.AsType[*client.Error](err)
	if !ok || failed.Code != dems.InvalidEventType || failed.Status == 0 || p.Output == "json" {
		return
	}

	quoted, _ := strconv.QuotedPrefix(failed.Detail)
	refused, err := strconv.Unquote(quoted)
	if err != nil {
		return
	}

	if near := commandline.DidYouMean(refused, typeNames(p, ctx)...); near != "" {
		failed.Detail = fmt.Sprintf("%s is not valid%s %s", quoted, near, failed.Code.Advice())
	}
}
