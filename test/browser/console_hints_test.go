//go:build linux

package browser

import (
	"net/http"
	"testing"
)

// testPageNearestMonths leads a manager from an empty month to the events of the own city.
func testPageNearestMonths(_ *testing.T, p *consoleProxy) {
	for _, event := range []string{"TORM100110", "TORM100419", "TORM100519", "TORM101036", "TORM101136"} {
		p.add("seminar/"+event, 5, 0)
	}

	w := p.open("TORM0001", 1400)
	w.shows("There are no events in May 2033.")
	w.shows("Skip to October 2036")
	w.click("Go back to May 2019")
	w.has(1, `.cell [value="seminar/TORM100519"]`)
	w.lacks("There are no events")
}

// testPageSurvivor does not promise that empty nodes catch up by themselves.
func testPageSurvivor(_ *testing.T, p *consoleProxy) {
	const down = `"incarnation": 1, "state": "down", "suffrage": "none", "applied": 0, "digest": "00", "strikes": 0`
	p.on("GET /v1/cluster", answerWith(http.StatusOK, "application/json", `{"leader": "", "term": 0, "nodes": [
		{"id": "n1", `+down+`, "problems": [{"code": "survivor", "detail": "It holds data."}]},
		{"id": "n2", `+down+`, "problems": [{"code": "waiting", "detail": "It is empty."}]},
		{"id": "n3", `+down+`, "problems": [{"code": "waiting", "detail": "It is empty."}]}]}`))

	w := p.open("", 1400)
	w.shows("Do not delete the data on n1.")
	w.shows("demsd recover")
}
