package quorum

import (
	"fmt"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

// The views in these tests are those of the leader n1. In leaderView("1 2+ 3- 4x"), n1 has joined, n2 is joining, n3 is
// leaving, and n4 was removed. Each further argument, such as "n2 silent", changes one node; see applyDeviation. A
// Sighting is what the leader finds at the address in a change.

// wantRefusal checks that got has code, and a message that contains text. If text is empty, it checks that the change
// was accepted.
func wantRefusal(t *testing.T, name string, got cluster.Changed, code dems.Code, text string) {
	t.Helper()
	if text == "" {
		code = dems.OK
	}
	if got.Code != code || !strings.Contains(got.Detail, text) {
		t.Errorf("%s: got %+v, want %v with %q", name, got, code, text)
	}
}

// viewAt returns the leader's view of three nodes at the given feature level, with a cluster ID.
func viewAt(level cluster.Level, deviations ...string) *View {
	v := leaderView("1 2 3", deviations...)
	v.Topology.Level = level
	return v
}

func TestCheckRaise(t *testing.T) {
	for name, test := range map[string]struct {
		view    *View
		refusal string
	}{
		"all know the level": {viewAt(2), ""},
		"raised already":     {viewAt(cluster.MaxLevel, "n2 silent"), ""},
		"an old node":        {viewAt(2, "n2 old"), `node n2 runs version "0.1.0"`},
		"two reasons":        {viewAt(2, "n2 silent", "n3 empty"), "n2 does not respond; node n3 has an empty"},
		// An expelled node is being replaced, and is no member for the moment. It blocks a raise only if it is known to
		// be old.
		"a silent former member": {viewAt(2, "n3 expelled", "n3 silent"), ""},
		"an old former member":   {viewAt(2, "n3 expelled", "n3 old"), "node n3 runs"},
		"the leader's front end": {viewAt(2, "n1 serves an old front end"), "front end fe1"},
		"a front end is named once": {
			viewAt(2, "n2 serves an old front end", "n3 serves an old front end"),
			": front end fe1 runs an older version.",
		},
	} {
		got := CheckChange(test.view, &cluster.Change{Kind: cluster.Raise}, &Sighting{})
		wantRefusal(t, name, got, dems.UpgradeBlocked, test.refusal)
	}
}

func TestCheckRaiseToALevel(t *testing.T) {
	changeN2 := func(v *View, change func(*cluster.NodeStatus)) *View {
		status := v.Statuses["n2"]
		change(&status)
		v.Statuses["n2"] = status
		return v
	}
	olderNode := func(s *cluster.NodeStatus) { s.MaxLevel, s.Version = cluster.Level3, "0.3.0" }
	olderFrontEnd := func(s *cluster.NodeStatus) { s.Older = []cluster.FrontEndLevel{{Name: "fe2", Level: cluster.Level3}} }

	for name, test := range map[string]struct {
		view    *View
		to      cluster.Level
		refusal string
	}{
		"one step":                       {view: viewAt(2), to: 3},
		"two steps":                      {view: viewAt(2), to: 4},
		"a second raise asks every node": {view: viewAt(2, "n2 silent"), to: 3, refusal: "raised to 3: node n2 does not respond"},
		"the present level asks nobody":  {view: viewAt(2, "n2 silent"), to: 2},
		"a lower level":                  {view: viewAt(3), to: 2, refusal: "is at level 3 and cannot be downgraded to level 2"},
		"an unknown level":               {view: viewAt(3), to: cluster.MaxLevel + 1, refusal: "node n1 runs version"},
		"a node that knows the level":    {view: changeN2(viewAt(2), olderNode), to: 3},
		"a node that does not": {
			view: changeN2(viewAt(2), olderNode), to: 4, refusal: `raised to 4: node n2 runs version "0.3.0".`,
		},
		"a front end that knows the level": {view: changeN2(viewAt(2), olderFrontEnd), to: 3},
		"a front end that does not": {
			view: changeN2(viewAt(2), olderFrontEnd), to: 4, refusal: "raised to 4: front end fe2 runs",
		},
		"no level means the highest of all": {view: changeN2(viewAt(2), olderNode), to: 0, refusal: "node n2 runs version"},
	} {
		got := CheckChange(test.view, &cluster.Change{Kind: cluster.Raise, Level: test.to}, &Sighting{})
		wantRefusal(t, name, got, dems.UpgradeBlocked, test.refusal)
	}
}

// TestCheckPutNode adds the node n4, or moves an existing node to a new address. A case without a refusal must be
// accepted.
func TestCheckPutNode(t *testing.T) {
	three, full := leaderView("1 2 3"), ""
	for number := range cluster.MaxNodes {
		full += fmt.Sprint(" ", number+1)
	}

	var nobody Sighting
	emptyN4 := Sighting{Status: cluster.NodeStatus{ID: "n4", Fresh: true, Incarnation: 1}}
	n4WithData := Sighting{Status: cluster.NodeStatus{ID: "n4", Incarnation: 1}}
	n2 := Sighting{Status: three.Statuses["n2"]}

	for name, test := range map[string]struct {
		view    *View
		put     string // the node's ID and its address; a member n2 is at n2:7000
		found   Sighting
		created bool
		refusal string
	}{
		"before its start":      {view: three, put: "n4 new:1", found: nobody, created: true},
		"after its start":       {view: three, put: "n4 new:1", found: emptyN4, created: true},
		"again":                 {view: leaderView("1 2 3 4+"), put: "n4 n4:7000", found: nobody},
		"with data":             {view: three, put: "n4 new:1", found: n4WithData, refusal: "data of another cluster"},
		"a stranger":            {view: three, put: "n4 new:1", found: Sighting{Stranger: "it is foreign"}, refusal: "it is foreign"},
		"another node answers":  {view: three, put: "n4 new:1", found: n2, refusal: "node n2 is running there"},
		"another's address":     {view: three, put: "n4 n2:7000", found: nobody, refusal: "the address of n2"},
		"a removed ID":          {view: leaderView("1 2 3x"), put: "n3 new:1", found: nobody, refusal: "permanently removed"},
		"during an addition":    {view: leaderView("1 2 3+"), put: "n4 new:1", found: nobody, refusal: "n3 is being added"},
		"during a removal":      {view: leaderView("1 2 3-"), put: "n4 new:1", found: nobody, refusal: "n3 is being removed"},
		"during a replacement":  {view: leaderView("1 2 3", "n3 expelled"), put: "n4 new:1", found: nobody, refusal: "being replaced"},
		"too many":              {view: leaderView(full), put: "n99 new:1", found: nobody, refusal: "at most"},
		"a stopped node moves":  {view: leaderView("1 2 3 4+", "n2 silent"), put: "n2 new:1", found: nobody},
		"a node has moved":      {view: three, put: "n2 new:1", found: n2},
		"a running node's ID":   {view: three, put: "n2 new:1", found: nobody, refusal: "taken"},
		"the leader's ID":       {view: three, put: "n1 new:1", found: nobody, refusal: "taken"},
		"a running node's twin": {view: leaderView("1 2 3 4"), put: "n4 new:1", found: emptyN4, refusal: "taken"},
	} {
		node, address, _ := strings.Cut(test.put, " ")
		change := cluster.Change{Kind: cluster.PutNode, Node: cluster.NodeID(node), Address: address}

		got := CheckChange(test.view, &change, &test.found)
		wantRefusal(t, name, got, dems.UnsafeChange, test.refusal)
		if got.Created != test.created {
			t.Errorf("%s: created is %v", name, got.Created)
		}
	}
}

func TestCheckRemoveNode(t *testing.T) {
	for name, test := range map[string]struct {
		view    *View
		node    cluster.NodeID
		refusal string
	}{
		"the leader":           {leaderView("1 2 3"), "n1", ""},
		"a dead node":          {leaderView("1 2 3", "n3 silent"), "n3", ""},
		"it never came":        {leaderView("1 2 3 4+", "n3 silent", "n4 silent"), "n4", ""},
		"it is being replaced": {leaderView("1 2 3", "n3 expelled"), "n3", ""},
		"it is leaving":        {leaderView("1 2 3-", "n2 silent"), "n3", ""},
		"it is removed":        {leaderView("1 2 3x"), "n3", ""},
		"the last voter":       {leaderView("1 2+"), "n1", "last node"},
		"beside a dead node":   {leaderView("1 2 3", "n2 silent"), "n3", "only [n1] would be healthy"},
		"beside a wrong node":  {leaderView("1 2 3", "n2 convicted"), "n3", "only [n1] would be healthy"},
		"too little history":   {leaderView("1 2 3", "n2 lacks history"), "n3", "only [n1] would have the complete history"},
		"during an addition":   {leaderView("1 2 3 4+"), "n3", "n4 is being added"},
		"during a removal":     {leaderView("1 2 3 4-"), "n3", "n4 is being removed"},
		"during a replacement": {leaderView("1 2 3 4", "n4 expelled"), "n3", "n4 is being replaced"},
	} {
		got := CheckChange(test.view, &cluster.Change{Kind: cluster.RemoveNode, Node: test.node}, &Sighting{})
		wantRefusal(t, name, got, dems.UnsafeChange, test.refusal)
	}

	got := CheckChange(leaderView("1 2 3"), &cluster.Change{Kind: cluster.RemoveNode, Node: "n9"}, &Sighting{})
	wantRefusal(t, "an unknown node", got, dems.NotFound, "no node n9")
}

func TestCheckPutCity(t *testing.T) {
	var cities dems.Cities
	for i := range byte(dems.MaxCities + 1) { // AAA, AAB and so on
		cities = append(cities, dems.NamedCity{City: dems.City{'A', 'A' + i/26, 'A' + i%26}, Name: "Town"})
	}
	// put adds or updates cities[city] in a cluster that has the first present cities.
	put := func(present, city int) cluster.Changed {
		v := leaderView("1 2 3")
		v.Topology.Cities = cities[:present].String()
		return CheckChange(v, &cluster.Change{Kind: cluster.PutCity, City: cities[city]}, &Sighting{})
	}

	equal(t, cluster.Changed{Created: true}, put(dems.MaxCities-1, dems.MaxCities))
	equal(t, cluster.Changed{}, put(dems.MaxCities, 0)) // an update needs no room
	wantRefusal(t, "one too many", put(dems.MaxCities, dems.MaxCities), dems.UnsafeChange, "at most")
}

func TestCityNamesMeanTheSameToEveryBuild(t *testing.T) {
	for _, kind := range []cluster.ChangeKind{cluster.PutCity, cluster.PutZone} {
		put := func(name string) cluster.Changed {
			city := dems.NamedCity{City: dems.City{'T', 'Y', 'O'}, Name: name}
			v := leaderView("1 2 3")
			v.Topology.Level = cluster.Floor
			return CheckChange(v, &cluster.Change{Kind: kind, City: city, Zone: "UTC"}, &Sighting{})
		}
		equal(t, cluster.Changed{Created: true}, put("Tōkyō 東京 \U0001FAAD")) // a fan, from Unicode 15
		wantRefusal(t, "a harp, from Unicode 16", put("Tokyo \U0001FA89"), dems.MalformedRequest, "U+1FA89")
	}
}

func TestCheckZonesAndSettings(t *testing.T) {
	// zone sets a city's time zone. With a name, it also adds the city.
	zone := func(city, name string) *cluster.Change {
		return &cluster.Change{Kind: cluster.PutZone, City: dems.NamedCity{City: dems.City([]byte(city)), Name: name}, Zone: "UTC"}
	}
	settings := &cluster.Change{Kind: cluster.PutSettings}

	// A change that needs a higher level than the cluster has is rejected.
	wantRefusal(t, "settings", CheckChange(viewAt(cluster.Level2), settings, &Sighting{}), dems.UpgradeRequired, "level 3")

	v := viewAt(cluster.Level3)
	v.Topology.Cities = dems.DefaultCities().String()
	wantRefusal(t, "an unknown city", CheckChange(v, zone("VAN", ""), &Sighting{}), dems.NotFound, "no city VAN")
	equal(t, cluster.Changed{}, CheckChange(v, settings, &Sighting{}))
	equal(t, cluster.Changed{}, CheckChange(v, zone("TOR", ""), &Sighting{}))
	equal(t, cluster.Changed{Created: true}, CheckChange(v, zone("VAN", "Vancouver"), &Sighting{}))
}
