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

// maxNamed is how many unknown things a note names.
const maxNamed = 8

// NoteUnknown says on standard error that a table may lack something of an answer from a newer cluster.
func (p *Program) NoteUnknown(unknown client.Unknown) {
	if len(unknown) > 0 && p.Output != "json" {
		p.WarnNewer("does not recognise %s; use -o json to "+
			"see the full response", SomeOf(slices.Collect(maps.Values(unknown))))
	}
}

// WarnNewer warns of what this program does with something of a newer cluster.
func (p *Program) WarnNewer(format string, arguments ...any) {
	fmt.Fprintf(p.Stderr, "demsctl: warning: the cluster is newer than this demsctl, which %s\n",
		Printable(fmt.Sprintf(format, arguments...)))
}

// SomeOf lists the first few of some texts, sorted and each once.
func SomeOf(texts []string) string {
	slices.Sort(texts)
	texts = slices.Compact(texts)
	if len(texts) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(texts[:maxNamed], ", "), len(texts)-maxNamed)
	}
	return strings.Join(texts, ", ")
}

// Element returns the JSON Pointer of an element of a list in an answer.
func Element(list string, index int) string { return fmt.Sprintf("/%s/%d", list, index) }

// EventText returns type/ID of the object at a pointer, also if this version cannot read them.
func EventText(unknown client.Unknown, at string, event dems.EventKey) string {
	return cmp.Or(unknown[at+"/eventType"], event.TypeString()) + "/" + unknown.Text(at+"/eventID", event.ID)
}
