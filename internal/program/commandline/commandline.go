// Package commandline has the common parts of the command lines of demsd and demsctl: errors that
// name arguments, suggestions for mistyped words, flags from the environment, and the version.
package commandline

import (
	"cmp"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems/internal/program/input"
	"dems/internal/program/version"
)

// Finish completes a tree of commands. A command without Args takes the arguments that its Use names: [NODE] may be
// absent, EVENT may be two words, and ITEM... is one or more. A command that does nothing itself needs one of its
// subcommands. Flags take their values as people write them.
func Finish(root *cobra.Command, version string) {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.RunE = func(command *cobra.Command, _ []string) error { return command.Help() }
	if version != "" {
		setVersion(root, version)
	}
	root.SetFlagErrorFunc(explainFlag)
	showSwitchesWithoutValues(root)
	root.AddCommand(&cobra.Command{
		Use: "version", Short: "Print the version", Example: "  " + root.Name() + " version",
		RunE: printVersion,
	})
	finish(root)
}

func finish(command *cobra.Command) {
	command.Flags().VisitAll(tolerate)
	command.PersistentFlags().VisitAll(tolerate)
	Before(command, func() error {
		warnOfReplacedValues(command)
		return nil
	})

	if command.Args == nil {
		command.Args = checkArguments
	}
	if !command.Runnable() {
		command.RunE = needsCommand
	}
	for _, sub := range command.Commands() {
		finish(sub)
	}
}

// showSwitchesWithoutValues makes the help print --help instead of --help[=true|false]. pflag adds that suffix only to
// flags that tolerate hasn't wrapped. Those are cobra's own, which don't exist until a command runs.
func showSwitchesWithoutValues(root *cobra.Command) {
	printUsage := root.UsageFunc()
	root.SetUsageFunc(func(command *cobra.Command) error {
		command.Flags().VisitAll(tolerate)
		return printUsage(command)
	})
}

// Group makes the help of root list the commands in names under "Commands for" and users.
func Group(root *cobra.Command, users string, names ...string) {
	root.AddGroup(&cobra.Group{ID: users, Title: "Commands for " + users + ":"})
	for _, command := range root.Commands() {
		if slices.Contains(names, command.Name()) {
			command.GroupID = users
		}
	}
}

func annotate(command *cobra.Command, key, value string) {
	if command.Annotations == nil {
		command.Annotations = map[string]string{}
	}
	command.Annotations[key] = value
}

// needsCommand is the RunE of a command that only groups others.
func needsCommand(command *cobra.Command, _ []string) error {
	return fmt.Errorf("%s needs one of the commands %s", command.CommandPath(), strings.Join(commands(command), ", "))
}

func commands(command *cobra.Command) (names []string) {
	for _, sub := range command.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	return names
}

func checkArguments(command *cobra.Command, given []string) error {
	names := strings.Fields(command.Use)[1:]
	most := 0
	for _, name := range names {
		if strings.HasPrefix(name, "--") {
			break
		}

		most++
		if name == "EVENT" {
			most++
		}
		if most > len(given) && name[0] != '[' && (name != "EVENT" || len(given) == 0) {
			return fmt.Errorf("%s is missing; usage: %s", strings.TrimSuffix(name, "..."), command.UseLine())
		}
		if strings.HasSuffix(name, "...") {
			return nil
		}
	}
	switch {
	case len(given) <= most:
		return nil
	case most == 0 && command.HasSubCommands():
		return fmt.Errorf("unknown command %q for %q%s", given[0], command.CommandPath(), suggestCommand(command, given[0]))
	}
	return fmt.Errorf("%q is one argument too many; usage: %s", given[most], command.UseLine())
}

// explainFlag is cobra's handler for flag errors. For an unknown flag, it suggests a similar one.
func explainFlag(command *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}

	// After a mistyped command, its flags are unknown too. The command is the cause.
	if before := command.Flags().Args(); len(before) > 0 && command.HasSubCommands() && command.Use == command.Name() {
		return checkArguments(command, before)
	}

	var names []string
	command.Flags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			names = append(names, "--"+flag.Name)
		}
	})
	return fmt.Errorf("%w%s", err, DidYouMean("--"+unknown.GetSpecifiedName(), names...))
}

// DidYouMean returns a suffix such as "; did you mean list?" for an error about word, or "" if nothing in known is
// similar. It builds a dummy command in order to use cobra's matching.
func DidYouMean(word string, known ...string) string {
	all := &cobra.Command{SuggestionsMinimumDistance: 1 + len(word)/6}
	for _, name := range known {
		all.AddCommand(&cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}})
	}
	if near := all.SuggestionsFor(word); word != "" && len(near) > 0 {
		return didYouMean(near[0])
	}
	return ""
}

// FromEnvironment sets each flag that was not passed from an environment variable. With the prefix DEMSD_, --data-dir
// is read from DEMSD_DATA_DIR, or else from the first of others["data-dir"] that is set. A blank variable counts as
// absent.
func FromEnvironment(command *cobra.Command, prefix string, others map[string][]string,
	getenv func(string) string) (wrong error) {
	command.Flags().VisitAll(func(flag *pflag.Flag) {
		if flag.Changed || flag.Name == "help" || flag.Name == "version" || wrong != nil {
			return
		}
		name := prefix + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
		for _, name := range append([]string{name}, others[flag.Name]...) {
			if value := input.Variable(getenv, name); value != "" {
				if err := command.Flags().Set(flag.Name, value); err != nil {
					wrong = fmt.Errorf("environment variable %s: %w", name, err)
				}
				return
			}
		}
	})
	return wrong
}

// Version returns the version that the linker set, else the release and the commit, as in
// 0.3.0+e57261c, where the build knows the commit.
func Version(linked string) string {
	text := version.Release
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			switch {
			case setting.Key == "vcs.revision":
				text += fmt.Sprintf("+%.7s", setting.Value)
			case setting.Key == "vcs.modified" && setting.Value == "true":
				text += ".modified"
			}
		}
	}
	return cmp.Or(linked, text)
}

// Before adds a step to the end of a command's PreRunE.
func Before(command *cobra.Command, step func() error) {
	earlier := command.PreRunE
	command.PreRunE = func(command *cobra.Command, arguments []string) error {
		if earlier != nil {
			if err := earlier(command, arguments); err != nil {
				return err
			}
		}
		return step()
	}
}
