//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"dems/cluster"
)

// addNode fills in the form for a new node and sends it.
func (w *window) addNode(id string) {
	w.t.Helper()
	w.fill(".topology [name=node]", id)
	w.fill(".topology [name=address]", " "+id+".example.org:7000")
	w.click("Add the node")
}

// testPageChangesNodes upgrades the cluster, grows it to five nodes and shrinks it to one.
func testPageChangesNodes(_ *testing.T, p *consoleProxy) {
	w := p.open("", 380)
	w.shows("An upgrade is available.")
	w.has(0, ".topology form")
	w.inspect("upgrade")
	w.click(fmt.Sprintf("Upgrade to level %d", cluster.MaxLevel))
	w.shows("This cannot be undone. Servers older than")
	w.hasOnScreen("[data-do=confirm]")
	p.expectChanges(0)

	w.click("Upgrade permanently")
	w.shows(fmt.Sprintf("Feature level %d", cluster.MaxLevel))
	w.shows(fmt.Sprintf("The level is raised to %d.", cluster.MaxLevel))
	w.shows("by fe1")
	w.lacks("An upgrade is available.")

	w.addNode("N3")
	w.shows("The ID n3 is taken by the node at 127.0.0.1:7003.")
	p.expectChanges(1)
	for _, id := range []string{"n4", "n5"} {
		w.addNode(id)
		w.shows(id + " can now join the cluster.")
		w.shows(id + ": It has joined, and votes.")
	}
	w.has(5, ".node")

	w.click("Move n3")
	w.fill("[data-submit=moveNode] input", "elsewhere")
	w.click("Change the address")
	w.shows("write HOST:PORT")
	w.inspect("five")
	w.resize(1400, "light")
	w.fill("[data-submit=moveNode] input", "elsewhere:7000")
	w.click("Change the address")
	w.shows("n3 now has the address elsewhere:7000.")
	w.inspect("five")

	w.click("Replace n2") // its confirmation must not pass to another node
	for i, id := range []string{"n3", "n2", "n1", "n4"} {
		w.click("Remove " + id)
		w.shows(fmt.Sprintf("That leaves %d voting member", 4-i))
		w.click(fmt.Sprintf("Remove %s permanently", id))
		w.shows(id + ": It is removed.")
		w.has(4-i, ".node")
	}
	w.shows("n5 is the only node.")
	w.shows("Replace n5")
	w.lacks("Wipe and replace")
	w.inspect("one")
}

func testPageChangesCities(_ *testing.T, p *consoleProxy) {
	p.must("", http.MethodPost, "/v1/cluster/upgrade", "")
	w := p.open("", 1400)
	w.shows("TOR Toronto")

	for _, step := range [][2]string{{"<i>Van</i>", "Add VAN"}, {"Vancouver", "Rename VAN"}} {
		w.fill(".topology [name=city]", "van")
		w.fill(".topology [name=title]", step[0])
		w.click("Add or rename the city")
		w.click(step[1])
		w.shows("VAN " + step[0])
	}

	w.selectRole("Book events", "Vancouver")
	w.has(1, "option[value=VAN]")
	p.must("", http.MethodPut, "/v1/cities/HAL", `{"name":"Halifax"}`)
	w.has(1, "option[value=HAL]")
}

// testPageCountsMembers shows that a node that is awaited takes no majority away, and that many nodes fit.
func testPageCountsMembers(_ *testing.T, p *consoleProxy) {
	p.showNodes(healthyFields, `"state":"down","phase":"joining","address":"n2.example:7000"`)
	w := p.open("", 1400)
	w.shows("n2 is being added.")
	w.shows("1 of 1 agree")
	w.lacks("Requests fail")

	p.showNodes(slices.Repeat([]string{healthyFields}, 9)...)
	w.shows("All 9 nodes agree.")
	w.inspectLooks("nine nodes", "body", allWidths...)
}
