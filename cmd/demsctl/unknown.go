package main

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

// noteUnknown says on standard error that a table may lack something of an answer from a newer cluster.
func (p *program) noteUnknown(unknown client.Unknown) {
	if len(unknown) > 0 && p.output != "json" {
		p.warnNewer("does not know %s; -o json shows the whole answer", someOf(slices.Collect(maps.Values(unknown))))
	}
}

// warnNewer warns of what this program does with something of a newer cluster.
func (p *program) warnNewer(format string, arguments ...any) {
	fmt.Fprintf(p.stderr, "demsctl: warning: the cluster is newer than this demsctl, which %s\n",
		printable(fmt.Sprintf(format, arguments...)))
}

// someOf lists the first few of some texts, sorted and each once.
func someOf(texts []string) string {
	slices.Sort(texts)
	texts = slices.Compact(texts)
	if len(texts) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(texts[:maxNamed], ", "), len(texts)-maxNamed)
	}
	return strings.Join(texts, ", ")
}

// element returns the JSON Pointer of an element of a list in an answer.
func element(list string, index int) string { return fmt.Sprintf("/%s/%d", list, index) }

// eventText returns type/ID of the object at a pointer, also if this version cannot read them.
func eventText(unknown client.Unknown, at string, event dems.EventKey) string {
	return cmp.Or(unknown[at+"/eventType"], event.TypeString()) + "/" + unknown.Text(at+"/eventID", event.ID)
}
