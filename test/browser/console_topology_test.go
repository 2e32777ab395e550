//go:build linux

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"dems/cluster"
)

// addNode fills in the form for a new node and sends it.
func (w *window) addNode(id string) {
	w.t.Helper()
	w.fill(".topology [name=node]", id)
	w.fill(".topology [name=address]", " "+id+".example.org:7000") // the page must trim the space
	w.click("Add the node")
}

// testPageOffersUpgrade raises the feature level of a cluster whose nodes support a higher one. The fake cluster knows
// no such level, so the proxy responds in its place.
func testPageOffersUpgrade(_ *testing.T, p *consoleProxy) {
	const next = int(cluster.MaxLevel) + 1
	showLevels := func(level int, raise string, maxLevels ...int) {
		var nodes []string
		for i, maxLevel := range maxLevels {
			nodes = append(nodes, fmt.Sprintf(`{"id":"n%d","suffrage":"voter","applied":40,"digest":"%s","maxLevel":%d,%s}`,
				i+1, cluster.DigestOf([]byte("data")), maxLevel, healthyFields))
		}
		status := fmt.Sprintf(`{"leader":"n1","level":%d,%s"nodes":[%s]}`, level, raise, strings.Join(nodes, ","))
		p.on("GET /v1/cluster", answerWith(http.StatusOK, "application/json", status))
	}
	p.on(fmt.Sprintf(`POST /v1/cluster/upgrade\?to=%d$`, next), func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		showLevels(next, "", next, next, next)
		answerWith(http.StatusOK, "application/json", "{}")(w, r, nil)
	})

	const obstacle = `"obstacles":[{"code":"older_version","server":"n3","detail":"node n3 runs <an old version>"}]`
	showLevels(next-1, fmt.Sprintf(`"raise":{"level":%d,%s},`, next, obstacle), next, next, next-1)
	w := p.open(noUser, phoneWidth)
	w.shows(fmt.Sprintf("Feature level %d", next-1))
	w.shows("node n3 runs <an old version>")
	w.has(0, "[data-do=upgrade]")

	const closings = `"closings":{"events":[{"event":"play/TOR:lear","title":"Lear","date":"2024-05-10"}]}`
	showLevels(next-1, fmt.Sprintf(`"raise":{"level":%d,"at":"2031-05-08T12:00:00Z",%s},`, next, closings), next, next, next)
	w.showsIn("[aria-label='Events whose sales close']", "play/TOR:lear")
	w.shows("An upgrade is available.")
	w.has(1, `[role=status] time[datetime="2031-05-08T12:00:00Z"]`)
	w.auditView("upgrade")
	w.click(fmt.Sprintf("Upgrade to level %d", next))
	w.shows(fmt.Sprintf("This cannot be undone. Servers that do not support level %d", next))
	w.hasOnScreen("[data-do=confirm]")
	p.expectWrites(0)

	w.click("Upgrade permanently")
	w.shows("Cluster upgraded.")
	w.shows(fmt.Sprintf("Feature level %d", next))
	w.lacks("An upgrade is available.")
	p.expectWrites(1)
}

// testPageChangesNodes grows the cluster to five nodes and shrinks it to one.
func testPageChangesNodes(_ *testing.T, p *consoleProxy) {
	w := p.open(noUser, phoneWidth)
	w.shows(fmt.Sprintf("The level is raised to %d.", cluster.Floor))

	w.addNode("N3") // the fake cluster has n1 to n3, and the page lowercases IDs
	w.shows("The ID n3 is taken by the node at 127.0.0.1:7003.")
	p.expectWrites(0)
	for _, id := range []string{"n4", "n5"} {
		w.addNode(id)
		w.shows(id + " can now join the cluster.")
		w.shows(id + ": It has joined, and votes.")
	}
	w.has(5, ".node")
	w.shows("by fe1") // the front end that the fake cluster names in its incidents

	w.click("Move n3")
	w.fill("[data-submit=moveNode] input", "elsewhere")
	w.click("Change the address")
	w.shows("write HOST:PORT")
	w.auditView("five")
	w.resize(desktopWidth, "light")
	w.fill("[data-submit=moveNode] input", "elsewhere:7000")
	w.click("Change the address")
	w.shows("n3 now has the address elsewhere:7000.")
	w.auditView("five")

	w.click("Replace n2") // left unconfirmed: the question must not reappear for another node
	for i, id := range []string{"n3", "n2", "n1", "n4"} {
		nodesLeft := 4 - i
		w.click("Remove " + id)
		w.shows(fmt.Sprintf("That leaves %d voting member", nodesLeft))
		w.click(fmt.Sprintf("Remove %s permanently", id))
		w.shows(id + ": It is removed.")
		w.has(nodesLeft, ".node")
	}
	w.shows("n5 is the only node.")
	w.shows("Replace n5")
	w.lacks("Wipe and replace")
	w.auditView("one")
}

// testPageChangesCities adds a city whose name looks like HTML, and renames it. An open page also learns of new cities.
func testPageChangesCities(_ *testing.T, p *consoleProxy) {
	w := p.open(noUser, desktopWidth)
	w.shows("TOR Toronto")

	for _, step := range []struct{ name, confirmButton string }{{"<i>Van</i>", "Add VAN"}, {"Vancouver", "Rename VAN"}} {
		w.fill(".topology [name=city]", "van")
		w.fill(".topology [name=title]", step.name)
		w.click("Add or rename the city")
		w.click(step.confirmButton)
		w.shows("VAN " + step.name)
	}

	w.selectRole("Book events", "Vancouver")
	w.has(1, "option[value=VAN]")
	p.mustSend(noUser, http.MethodPut, "/v1/cities/HAL", `{"name":"Halifax"}`)
	w.has(1, "option[value=HAL]")
}

// testPageCountsMembers checks that a node which is still joining doesn't count towards the majority, and that nine
// nodes fit on the page.
func testPageCountsMembers(_ *testing.T, p *consoleProxy) {
	p.showNodes(healthyFields, `"state":"down","phase":"joining","address":"n2.example:7000"`)
	w := p.open(noUser, desktopWidth)
	w.shows("n2 is being added.")
	w.shows("1 of 1 agree")
	w.lacks("Requests fail")

	p.showNodes(slices.Repeat([]string{healthyFields}, 9)...)
	w.shows("All 9 nodes agree.")
	w.auditLayouts("nine nodes", "body", allWidths...)
}
