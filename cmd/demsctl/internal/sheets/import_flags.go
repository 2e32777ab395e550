package sheets

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems/cmd/internal/cli"
	"dems/internal/importing/sheet"
	"dems/internal/program/commandline"
	"dems/internal/program/safetext"
)

// repeatedFlags holds a command's repeatable flags by name.
type repeatedFlags map[string]*commandline.RepeatedFlag

// add creates and returns the value for the repeatable flag name.
func (r repeatedFlags) add(name string) *commandline.RepeatedFlag {
	r[name] = &commandline.RepeatedFlag{Kind: "mapping"}
	return r[name]
}

// givenFlags returns the flags that differ from their defaults, one for each value.
func givenFlags(flags *pflag.FlagSet, repeated repeatedFlags) (given []sheet.Flag) {
	flags.Visit(func(flag *pflag.Flag) {
		values := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		if list := repeated[flag.Name]; list != nil {
			values = list.Values
		}

		for _, value := range values {
			switch {
			case value == flag.DefValue || value == "":
			case flag.Value.Type() == "bool":
				given = append(given, sheet.Flag{Name: flag.Name})
			default:
				given = append(given, sheet.Flag{Name: flag.Name, Value: value})
			}
		}
	})
	return given
}

// setFlags calls set for each flag in given whose name is in names.
func setFlags(given []sheet.Flag, names []string, set func(sheet.Flag) error) error {
	for _, flag := range given {
		if !slices.Contains(names, flag.Name) {
			continue
		}
		if err := set(flag); err != nil {
			return err
		}
	}
	return nil
}

// commandLine reconstructs the command that the user ran, quoted for a shell, so that advice can repeat it.
func commandLine(p *cli.Program, command *cobra.Command, path string, given []sheet.Flag) []string {
	if strings.HasPrefix(path, "-") && path != "-" {
		path = "./" + path
	}

	words := []string{command.CommandPath(), safetext.ShellWord(path)}
	for _, flag := range given {
		if !isFromEnvironment(p, flag.Name, flag.Value) {
			words = append(words, flag.String())
		}
	}
	return words
}

// isFromEnvironment reports whether an environment variable sets flag to value, so that a command line can omit it.
func isFromEnvironment(p *cli.Program, flag, value string) bool {
	own := "DEMSCTL_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
	for _, name := range append([]string{own}, cli.Variables[flag]...) {
		if setting := p.Setting(name); setting != "" {
			return setting == value
		}
	}
	return false
}
