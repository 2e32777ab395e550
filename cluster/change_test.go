package cluster_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"

	"pgregory.net/rapid"
)

func TestChangeCheck(t *testing.T) {
	at := func(address string) cluster.Change {
		return cluster.Change{Kind: cluster.PutNode, Node: "n4", Address: address}
	}
	city := func(letters, name string) cluster.Change {
		return cluster.Change{Kind: cluster.PutCity, City: dems.NamedCity{City: dems.City([]byte(letters)), Name: name}}
	}
	zone := func(name string) cluster.Change {
		return cluster.Change{Kind: cluster.PutZone, City: dems.NamedCity{City: dems.City{'T', 'O', 'R'}}, Zone: name}
	}
	limit := func(limit *int) cluster.Change {
		return cluster.Change{Kind: cluster.PutSettings, Settings: dems.Settings{MonthlyLimit: limit}}
	}

	for want, changes := range map[string][]cluster.Change{
		"": {
			{Kind: cluster.Raise}, {Kind: cluster.RemoveNode, Node: "n-1"},
			{Kind: cluster.TrimHistory, Before: time.UnixMilli(0)},
			at("n4.example.org:7000"), at("dems_n4:1"), at("192.0.2.4:65535"), at("[::1]:7000"), at("[fe80::1%eth0]:7000"),
			city("QUE", "Ville de Québec"), city("VAN", strings.Repeat("v", dems.MaxCityNameBytes)),
			zone("UTC"), zone("America/Argentina/Buenos_Aires"), zone("Etc/GMT+5"), limit(nil), limit(new(0)), limit(new(1000)),
		},
		"unknown kind": {{}, {Kind: 8}},
		"tz database":  {zone(""), zone("../etc/passwd"), zone("America/"), zone("UTC\n"), zone(strings.Repeat("a", 65))},
		"0 to 1000":    {limit(new(-1)), limit(new(1001))},
		"1970 to 2999": {{Kind: cluster.TrimHistory}, {Kind: cluster.TrimHistory, Before: time.UnixMilli(1 << 47)}},
		"node ID": {
			{Kind: cluster.RemoveNode}, {Kind: cluster.RemoveNode, Node: "4"},
			{Kind: cluster.PutNode, Node: "N4", Address: "n4:7000"},
		},
		"HOST:PORT": {
			at(""), at("n4"), at(":7000"), at("n4:"), at("::1:7000"), at("udp://n4:7000"), at("n4:7000\n"), at("a:1,b:2"),
			at(strings.Repeat("a", cluster.MaxNameBytes) + ":1"),
		},
		"1 to 65535":          {at("n4:0"), at("n4:65536"), at("n4:http")},
		"other servers reach": {at("0.0.0.0:7000"), at("[::]:7000"), at("224.0.0.1:7000")},
		"three capitals":      {city("van", "Vancouver"), city("../", "Up"), city("VAN", ""), city("VAN", " Vancouver")},
		"no comma":            {city("VAN", "Vancouver,CAL=Calgary")},
		"printable":           {city("VAN", "Van\x1b[2Jcouver"), city("VAN", "Van\xffcouver")},
		"at most 64 bytes":    {city("VAN", strings.Repeat("é", 33))},
	} {
		for _, change := range changes {
			err := change.Check()
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%+v: %v, want %q", change, err, want)
			}
		}
	}
}

// TestChangeBytes pins the encodings that docs/internals/formats.md describes.
func TestChangeBytes(t *testing.T) {
	id := cluster.ID([]byte("0123456789abcdef"))
	sites := []cluster.Site{{Node: "n1", Phase: cluster.Joined, Address: "b:2", First: "a:1"}}
	const sitesBytes = "\x01\x02n1\x06joined\x03b:2\x03a:1"

	for want, change := range map[string]cluster.Change{
		"\x01\x02al\x05\x020123456789abcdef" + sitesBytes + "\x07\x01MTL": {
			Kind: cluster.Raise, Level: 2, Cluster: id, Sites: sites,
			KeepFrom: 7, LostLogs: []dems.City{{'M', 'T', 'L'}},
		},

		"\x02\x02al\x05\x02n4\x03a:1":   {Kind: cluster.PutNode, Node: "n4", Address: "a:1"},
		"\x03\x02al\x05\x02n4":          {Kind: cluster.RemoveNode, Node: "n4"},
		"\x04\x02al\x05MTL\x08Montreal": {Kind: cluster.PutCity, City: dems.DefaultCities()[0]},
		"\x05\x02al\x05\x09":            {Kind: cluster.TrimHistory, Before: time.UnixMilli(9)},
	} {
		change.By, change.Time = "al", time.UnixMilli(5)
		got := cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: change})
		if !bytes.Equal(got, seal([]byte("\x09"+want)...)) {
			t.Errorf("%q, want the payload %q", got, want)
		}
	}

	topology := cluster.Topology{Level: 2, Cluster: id, Index: 7, Sites: sites, Cities: "TOR=T", FirstCities: "TOR=Y"}
	got := cluster.Append(nil, &topology, cluster.TopologyFields)
	if string(got) != "\x020123456789abcdef\x07"+sitesBytes+"\x05TOR=T\x05TOR=Y" {
		t.Errorf("a topology: %q", got)
	}
}

func TestChangeRefusesWhatEncodersNeverWrite(t *testing.T) {
	for what, data := range map[string]string{
		"an unknown kind":  "\x08\x00\x05",
		"an invalid node":  "\x03\x00\x05\x02N4",
		"an unknown phase": "\x01\x00\x05\x020123456789abcdef\x01\x02n1\x04gone\x00\x00",
		"a long name":      "\x04\x00\x05VAN\x41" + strings.Repeat("v", 0x41),
	} {
		if _, err := cluster.Decode([]byte(data), "change", cluster.ChangeFields); !errors.Is(err, cluster.ErrMalformed) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestLevelOfEntry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		entry, want := drawEntry(t), cluster.Level1
		if entry.Kind == cluster.ChangeEntry {
			want = max(cluster.Level2, entry.Change.Level) // the data directory records the level before it stores a raise
		}
		if entry.Change.Kind >= cluster.PutZone {
			want = cluster.Level3
		}
		if entry.Change.Settings.CloseWhenOver != nil {
			want = cluster.Level7
		}
		if entry.Change.Settings.CloseAtEnd != nil || entry.Change.Kind == cluster.PutOffsets {
			want = cluster.Level8
		}
		if entry.Change.Settings.OfflineDoors != nil {
			want = cluster.Level9
		}
		if entry.Salt != 0 {
			want = cluster.Level4
		}
		if got := cluster.LevelOfEntry(cluster.AppendEntry(nil, &entry)); got != want {
			t.Fatalf("kind %d has level %d", entry.Kind, got)
		}
	})
}

func TestTopologyRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topology := drawTopology(t)
		data := cluster.Append(nil, &topology, cluster.TopologyFields)
		decoded, err := cluster.Decode(data, "topology", cluster.TopologyFields)
		if err != nil || !reflect.DeepEqual(decoded, topology) {
			t.Fatalf("%+v comes back as %+v, %v", topology, decoded, err)
		}

		var parsed cluster.Topology
		text, err := json.Marshal(topology)
		if err = errors.Join(err, json.Unmarshal(text, &parsed)); err != nil || !parsed.Equal(&topology) {
			t.Fatalf("%s comes back as %+v, %v", text, parsed, err)
		}
	})
}

func FuzzTopology(f *testing.F) {
	for seed := range 10 {
		topology := rapid.Custom(drawTopology).Example(seed)
		data := cluster.Append(nil, &topology, cluster.TopologyFields)
		f.Add(data)
		f.Add(data[:len(data)/2])
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		topology, err := cluster.Decode(data, "topology", cluster.TopologyFields)
		if errors.Is(err, cluster.ErrMalformed) {
			return
		}
		if again := cluster.Append(nil, &topology, cluster.TopologyFields); err != nil || !bytes.Equal(again, data) {
			t.Errorf("%x encodes as %x, %v", data, again, err)
		}
	})
}
