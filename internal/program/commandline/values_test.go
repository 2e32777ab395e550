package commandline

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func commandWithEveryKindOfFlag() *cobra.Command {
	command := &cobra.Command{Use: "test"}

	flags := command.Flags()
	flags.String("text", "", "usage")
	flags.Bool("switch", false, "usage")
	flags.Int("count", 0, "usage")
	flags.Float64("rate", 0, "usage")
	flags.Duration("for", 0, "usage")
	flags.StringSlice("list", []string{"default"}, "usage")
	command.PersistentFlags().StringSlice("inherited", nil, "usage")

	flags.String("key", "", "usage")
	KeepQuotes(flags.Lookup("key"))
	return command
}

func TestValues(t *testing.T) {
	for _, test := range []struct{ flag, given, want, refusal string }{
		{flag: "text", given: "\"a b\"\r", want: "a b"},
		{flag: "text", given: "data\r/n1\r", refusal: "carriage return"},
		{flag: "key", given: "\"a\"\r", want: `"a"`},
		{flag: "switch", given: "Yes\r", want: "true"},
		{flag: "switch", given: "OFF", want: "false"},
		{flag: "switch", given: "maybe", refusal: "true or false"},
		{flag: "count", given: "010\u00a0", want: "8"},
		{flag: "count", given: "-010", want: "-8"},
		{flag: "count", given: "0x10", want: "16"},
		{flag: "count", given: "1_000", want: "1000"},
		{flag: "count", given: "009", want: "9"},
		{flag: "count", given: "00", want: "0"},
		{flag: "count", given: "1,000", refusal: "whole number"},
		{flag: "count", given: "99999999999999999999", refusal: "out of range"},
		{flag: "rate", given: "2,5", refusal: "such as 2.5"},
		{flag: "rate", given: "1e999", refusal: "out of range"},
		{flag: "for", given: "30d\r", want: "720h0m0s"},
		{flag: "for", given: "1w 1.5 Days 30min", want: "204h30m0s"},
		{flag: "for", given: "-1us", want: "-1µs"},
		{flag: "for", given: "30", refusal: "units"},
		{flag: "for", given: "3M", refusal: "minutes"},
		{flag: "for", given: "1 2d", refusal: "units"},
		{flag: "for", given: "999999w", refusal: "out of range"},
		{flag: "list", given: "n1, n2,\r\nn3,", want: "[n1,n2,n3]"},
		{flag: "list", given: `"n1","n2"`, want: "[n1,n2]"},
		{flag: "inherited", given: `"n1, n2"`, want: "[n1,n2]"},
		{flag: "list", given: "n1 n2", refusal: "a comma"},
		{flag: "list", given: "n1;n2", refusal: "a comma"},
		{flag: "list", given: ",", refusal: "only commas"},
	} {
		variable := "T_" + strings.ToUpper(test.flag)

		for _, source := range []string{"flag", variable, "\ufeff" + variable} {
			command := commandWithEveryKindOfFlag()
			Finish(command, "")

			var arguments []string
			if source == "flag" {
				arguments = []string{"--" + test.flag + "=" + test.given}
			}
			environment := map[string]string{"T_COUNT": "\r", "T_RATE": `""`, source: test.given}

			err := command.ParseFlags(arguments)
			if err == nil {
				err = FromEnvironment(command, "T_", nil, func(name string) string { return environment[name] })
			}

			got := command.Flag(test.flag).Value.String()
			accepted := test.refusal == "" && err == nil && got == test.want
			refused := test.refusal != "" && err != nil && strings.Contains(err.Error(), test.refusal)
			if !accepted && !refused {
				t.Errorf("%q from %q: %q, %v", test, source, got, err)
			}
		}
	}
}

func helpOf(t *testing.T, arguments ...string) string {
	t.Helper()
	command := commandWithEveryKindOfFlag()
	Finish(command, "")

	var help strings.Builder
	command.SetOut(&help)
	command.SetArgs(arguments)
	if err := command.Execute(); err != nil {
		t.Fatal(err)
	}
	return help.String()
}

func TestHelpShowsTypesAndOnlyRealDefaults(t *testing.T) {
	const want = `
Flags:
      --count int           usage
      --for duration        usage
  -h, --help                help for test
      --inherited strings   usage
      --key string          usage
      --list strings        usage (default [default])
      --rate float          usage
      --switch              usage
      --text string         usage

`
	if got := helpOf(t, "--help"); !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant it to contain%s", got, want)
	}
}

func TestHelpShowsCobrasSwitchesWithoutValues(t *testing.T) {
	for _, arguments := range [][]string{{"completion", "bash", "--help"}, {"help", "completion", "bash"}} {
		got := helpOf(t, arguments...)
		for _, want := range []string{"--help  ", "--no-descriptions  "} {
			if !strings.Contains(got, want) {
				t.Errorf("%q printed\n%s\nwant it to contain %q", arguments, got, want)
			}
		}
	}
}

func FuzzParseDuration(f *testing.F) {
	f.Add("1w 2.5 days")
	f.Add("-1h30m")
	f.Add("106752d")

	f.Fuzz(func(t *testing.T, text string) {
		got, err := parseDuration(text)
		want, strictErr := time.ParseDuration(text)
		if strictErr == nil && (err != nil || got != want) || strictErr != nil && got < 0 {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	})
}
