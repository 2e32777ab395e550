package commandline

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// printVersion runs the command "version". It prints JSON if the program was called with --output json.
func printVersion(command *cobra.Command, _ []string) error {
	root, output := command.Root(), command.Flag("output")
	if output == nil || output.Value.String() != "json" {
		_, err := fmt.Fprintln(command.OutOrStdout(), root.Name(), VersionOf(root))
		return err
	}

	return json.NewEncoder(command.OutOrStdout()).Encode(struct {
		Version  string `json:"version"`
		Revision string `json:"revision"`
		Go       string `json:"go"`
	}{VersionOf(root), revision(), runtime.Version()})
}

// revision returns the commit that the program was built from.
func revision() string {
	commit, changes := "unknown", ""
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			switch {
			case setting.Key == "vcs.revision":
				commit = setting.Value
			case setting.Key == "vcs.modified" && setting.Value == "true":
				changes = " with changes"
			}
		}
	}
	return commit + changes
}

// VersionOf returns the version that Finish gave the tree of a command.
func VersionOf(command *cobra.Command) string { return command.Root().Annotations["version"] }

// setVersion adds the flag --version, which ends the program as early as --help does. Cobra's own flag needs a template
// for this line. With text/template the linker keeps every exported method, which makes demsd much larger.
func setVersion(root *cobra.Command, version string) {
	annotate(root, "version", version)
	root.Flags().BoolFuncP("version", "v", "version for "+root.Name(), func(string) error {
		root.SetHelpFunc(func(*cobra.Command, []string) { fmt.Fprintln(root.OutOrStdout(), root.Name(), version) })
		return root.Flags().Set("help", "true")
	})
}
