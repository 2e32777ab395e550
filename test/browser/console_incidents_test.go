//go:build linux

package browser

import (
	"strings"
	"testing"
)

// testPageExplainsReplacements checks whom the list of incidents holds responsible for replacing a node.
func testPageExplainsReplacements(t *testing.T, p *consoleProxy) {
	w := p.open(noUser, desktopWidth)
	w.shows("Choose a role")
	// Make the exports of two modules global. tell groups incidents by replacement, and incidentList renders those as
	// HTML.
	w.waitUntil(`Promise.all([import('./sources/operator/story.js'), import('./sources/operator/incidents.js')])
	  .then((modules) => Object.assign(window, ...modules)), Boolean(window.incidentList)`)

	// Incidents about n2, as elements of a JavaScript array.
	const (
		accusation = `{kind: 'accusation', by: 'fe1'},`
		recovery   = `{kind: 'recovery', expected: 'a digest'},`
		byVoters   = `{kind: 'conviction', detail: '2 of 2 other voters found it wrong.'},`
		byOperator = `{kind: 'conviction', by: 'fe1', detail: 'asked for by an operator'},`
		byUnnamed  = `{kind: 'conviction', detail: 'asked for by an operator'},`
		byLeader   = `{kind: 'conviction', by: 'n1', detail: 'the Raft log of n2 was deleted'},`
	)
	for incidents, want := range map[string]string{
		accusation + byVoters:            "wrong results",
		byVoters:                         "wrong results", // the cluster has pruned the accusation
		byVoters + byOperator:            "wrong results", // the first conviction counts
		byOperator:                       "manually",
		accusation + byOperator:          "manually",
		byUnnamed:                        "manually",
		byVoters + recovery:              "wrong results",
		byVoters + recovery + byOperator: "manually", // unless the node has recovered from it in between
		byLeader:                         "was deleted",
	} {
		got := evaluate[string](w, `incidentList(tell([`+incidents+`].map((incident, sequence) =>
		  ({...incident, sequence, node: 'n2', incarnation: 1, time: '2033-01-10T12:00:00Z'})))).text.match(/<p>(.*)<\/p>/)[1]`)
		if !strings.Contains(got, want) {
			t.Errorf("%s is explained as %q, want %q in it", incidents, got, want)
		}
	}
}
