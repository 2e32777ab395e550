package commandline

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// printVersion is the command version. It prints JSON if the program has --output and that says so.
func printVersion(command *cobra.Command, _ []string) error {
	root, output := command.Root(), command.Flag("output")
	if output == nil || output.Value.String() != "json" {
		_, err := fmt.Fprintln(command.OutOrStdout(), root.Name(), root.Version)
		return err
	}

	return json.NewEncoder(command.OutOrStdout()).Encode(struct {
		Version  string `json:"version"`
		Revision string `json:"revision"`
		Go       string `json:"go"`
	}{root.Version, revision(), runtime.Version()})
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
