package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dems"
	"dems/client"
)

// maxNamed is the maximum number of values that SomeOf lists.
const maxNamed = 8

// NoteUnknown warns on standard error if the table output omits or can't interpret values from a newer cluster.
func (p *Program) NoteUnknown(unknown client.Unknown) {
	if len(unknown) > 0 && p.Output != "json" {
		p.WarnNewer("does not recognise %s; use -o json to "+
			"see the full response", SomeOf(slices.Collect(maps.Values(unknown))))
	}
}

// WarnNewer prints a warning in which format completes the sentence "the cluster is newer than this demsctl, which".
func (p *Program) WarnNewer(format string, arguments ...any) {
	fmt.Fprintf(p.Stderr, "demsctl: warning: the cluster is newer than this demsctl, which %s\n",
		Printable(fmt.Sprintf(format, arguments...)))
}

// SomeOf lists up to maxNamed of the distinct values in texts, sorted, and counts the rest. It modifies texts.
func SomeOf(texts []string) string {
	slices.Sort(texts)
	texts = slices.Compact(texts)
	if len(texts) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(texts[:maxNamed], ", "), len(texts)-maxNamed)
	}
	return strings.Join(texts, ", ")
}

// Element returns the JSON Pointer of element index in a response's field list, such as /events/3.
func Element(list string, index int) string { return fmt.Sprintf("/%s/%d", list, index) }

// EventText formats event as type/ID. If this version could not decode either part, it takes the raw text from unknown,
// where at is the JSON Pointer of the object that contains the event.
func EventText(unknown client.Unknown, at string, event dems.EventKey) string {
	return cmp.Or(unknown[at+"/eventType"], event.TypeString()) + "/" + unknown.Text(at+"/eventID", event.ID)
}
