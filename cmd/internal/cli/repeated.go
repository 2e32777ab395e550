package cli

import "strings"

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
