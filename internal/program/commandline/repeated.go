package commandline

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems/internal/program/input"
)

// RepeatedFlag collects the values of a repeatable flag such as --column. It is not a pflag list, because a single
// value can contain commas and spaces.
type RepeatedFlag struct {
	Kind   string // what the help calls a value, such as "list"
	Values []string
}

// Set adds a value.
func (f *RepeatedFlag) Set(text string) error {
	f.Values = append(f.Values, text)
	return nil
}

// String joins the values with commas.
func (f *RepeatedFlag) String() string { return strings.Join(f.Values, ",") }

// Type implements pflag.Value.
func (f *RepeatedFlag) Type() string { return f.Kind }

// Accumulate marks a string flag whose value is a list with commas. Repeating the flag then adds to the list.
func Accumulate(flags *pflag.FlagSet, name string) {
	flag := flags.Lookup(name)
	flag.Value = &joined{Value: flag.Value}
}

// joined is the value of a flag that Accumulate has marked.
type joined struct {
	pflag.Value
	given string
}

// Set appends the items in text. An item replaces an earlier one with the same NAME before its =, and "" replaces all.
func (j *joined) Set(text string) error {
	items := input.List(j.given)
	for _, item := range input.List(text) {
		items = slices.DeleteFunc(items, func(earlier string) bool { return nameOf(earlier) == nameOf(item) })
	}

	j.given = text
	if text != "" {
		j.given = strings.Join(append(items, text), ",")
	}
	return j.Value.Set(j.given)
}

func nameOf(item string) string {
	name, _, _ := strings.Cut(item, "=")
	return name
}

// takesOneValue reports whether a second value replaces the first, which the user may not expect.
func takesOneValue(v pflag.Value) bool {
	switch v.(type) {
	case *RepeatedFlag, *joined:
		return false
	}
	return v.Type() != "bool"
}

// warnOfReplacedValues prints a warning for each flag of command that has dropped a value. That is not an error, because
// scripts append flags to override their defaults. For the global flags, such as --user, it is too common to mention.
func warnOfReplacedValues(command *cobra.Command) {
	command.Flags().Visit(func(flag *pflag.Flag) {
		switch v, ok := flag.Value.(*value); {
		case !ok || !v.isReplaced || command.Root().PersistentFlags().Lookup(flag.Name) == flag:
		case logsJSON(command):
			slog.Warn("a flag is repeated, but only its last value is used", "flag", "--"+flag.Name)
		default:
			fmt.Fprintf(command.ErrOrStderr(), "%s: warning: --%s is repeated, but only its last value is used; see --help\n",
				command.Root().Name(), flag.Name)
		}
	})
}

func logsJSON(command *cobra.Command) bool {
	format := command.Flag("log-format")
	return format != nil && strings.EqualFold(format.Value.String(), "json")
}
