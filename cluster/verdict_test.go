package cluster_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dems/cluster"
)

func TestIncidentsRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		incidents := drawIncidents(t)
		decoded, err := cluster.DecodeIncidents(cluster.AppendIncidents(nil, incidents))
		if err != nil || len(incidents) > 0 && !reflect.DeepEqual(decoded, incidents) {
			t.Fatalf("%+v come back as %+v, %v", incidents, decoded, err)
		}
	})
}

// TestAllIncidentsRoundTrip shows that an answer can hold as many incidents as the state keeps,
// with the longest texts.
func TestAllIncidentsRoundTrip(t *testing.T) {
	text := strings.Repeat("x", cluster.MaxEvidenceBytes)
	incidents := make([]cluster.Incident, cluster.MaxIncidents)
	for i := range incidents {
		incidents[i] = cluster.Incident{
			Sequence: uint64(i), Count: 1<<64 - 1, Time: time.UnixMilli(1<<47 - 1).UTC(), Kind: cluster.NoMajorityIncident, Node: cluster.NodeID(strings.Repeat("n", 32)),
			Incarnation: 1<<64 - 1, By: strings.Repeat("f", cluster.MaxNameBytes), Index: 1<<64 - 1, Expected: text, Answered: text, Detail: text,
		}
	}
	data := cluster.AppendIncidents(nil, incidents)
	if decoded, err := cluster.DecodeIncidents(data); err != nil || !reflect.DeepEqual(decoded, incidents) {
		t.Errorf("%d bytes: %v", len(data), err)
	}
	if len(data) > 2<<20 {
		t.Errorf("%d bytes in one answer", len(data))
	}
	if _, err := cluster.DecodeIncidents(cluster.AppendIncidents(nil, append(incidents, incidents[0]))); !errors.Is(err, cluster.ErrMalformed) {
		t.Errorf("one more: %v", err)
	}
}

// TestIncidentsBytes pins the format.
func TestIncidentsBytes(t *testing.T) {
	incidents := []cluster.Incident{{Sequence: 300, Count: 258, Kind: cluster.RemovalIncident, Time: time.UnixMilli(1), Node: "n2", Incarnation: 3, Detail: "d"}}
	if got, want := hex.EncodeToString(cluster.AppendIncidents(nil, incidents)), "01"+"ac02"+"8202"+"0401026e3203000000000164"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestIncidentsRefuseWhatEncodersNeverWrite(t *testing.T) {
	one := "\x07\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00"
	for name, test := range map[string]struct{ data, want string }{
		"none":         {"\x00", ""},
		"one":          {"\x01" + one, ""},
		"nothing":      {"", "bad varint"},
		"one, missing": {"\x01", "truncated"},
		"two, missing": {"\x02" + one, "truncated"},
		"1025":         {"\x81\x08" + strings.Repeat(one, 1025), "too large"},
		"trailing":     {"\x01" + one + "\x00", "trailing"},
		"count 0":      {"\x01\x07\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00", "has not happened"},
		"unknown kind": {"\x01\x07\x01\x0d\x00\x00\x00\x00\x00\x00\x00\x00", "kind of incident"},
		"no node's ID": {"\x01\x07\x01\x01\x00\x01N\x00\x00\x00\x00\x00\x00", "node ID"},
	} {
		_, err := cluster.DecodeIncidents([]byte(test.data))
		if test.want == "" {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		} else if !errors.Is(err, cluster.ErrMalformed) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want an error with %q", name, err, test.want)
		}
	}
}

// TestLargestVerdictFits shows that the limits agree: the longest texts make a legal entry.
func TestLargestVerdictFits(t *testing.T) {
	text, name := strings.Repeat("x", cluster.MaxEvidenceBytes), cluster.NodeID(strings.Repeat("n", 32))
	for _, entry := range []cluster.Entry{
		{Kind: cluster.VerdictEntry, Verdict: cluster.Verdict{Node: name, Incarnation: 1<<64 - 1, By: name, ByIncarnation: 1<<64 - 1,
			Right: true, Index: 1<<64 - 1, Expected: text, Answered: text, Time: time.UnixMilli(1<<47 - 1).UTC()}},
		{Kind: cluster.ReplacementEntry, Replacement: cluster.Replacement{Node: name, Incarnation: 1<<64 - 1, By: strings.Repeat("f", cluster.MaxNameBytes),
			Cause: text, Automatic: true, Time: time.UnixMilli(1<<47 - 1).UTC()}},
		{Kind: cluster.IncidentEntry, Incident: cluster.Incident{Kind: cluster.AccusationIncident, Time: time.UnixMilli(1<<47 - 1).UTC(), Node: name,
			Incarnation: 1<<64 - 1, By: strings.Repeat("f", cluster.MaxNameBytes), Index: 1<<64 - 1, Expected: text, Answered: text, Detail: text}},
	} {
		if decoded, err := cluster.DecodeEntry(cluster.AppendEntry(nil, &entry)); err != nil || !reflect.DeepEqual(decoded, entry) {
			t.Errorf("kind %d: %+v, %v", entry.Kind, decoded, err)
		}
	}
}

// TestIncidentAndConditionNames pins the names, which clients and operators see, in the order of
// their numbers, which are stored.
func TestIncidentAndConditionNames(t *testing.T) {
	var kinds, conditions []string
	for i, kind := range cluster.IncidentKinds() {
		if kind != cluster.IncidentKind(i+1) {
			t.Errorf("kind %d has place %d", kind, i)
		}
		text, err := kind.MarshalText()
		if err != nil || string(text) != kind.String() {
			t.Errorf("%s is written as %s, %v", kind, text, err)
		}
		kinds = append(kinds, kind.String())
	}
	for condition := cluster.Correct; condition <= cluster.Quarantined; condition++ {
		conditions = append(conditions, condition.String())
	}
	for _, test := range []struct {
		got  []string
		want string
	}{
		{kinds, "accusation verdict conviction removal readdition quarantine suspicion recovery leader-change no-majority change bug"},
		{conditions, "correct convicted expelled rejoining quarantined"},
		{[]string{cluster.IncidentKind(0).String(), cluster.IncidentKind(13).String(), (cluster.Quarantined + 1).String()}, "unknown unknown unknown"},
	} {
		if got := strings.Join(test.got, " "); got != test.want {
			t.Errorf("%s; want %s", got, test.want)
		}
	}
}

// FuzzIncidents checks that any input that decodes is encoded to the same bytes again.
func FuzzIncidents(f *testing.F) {
	rapid.Check(f, func(t *rapid.T) { f.Add(cluster.AppendIncidents(nil, drawIncidents(t))) })
	f.Fuzz(func(t *testing.T, data []byte) {
		incidents, err := cluster.DecodeIncidents(data)
		if err != nil {
			if !errors.Is(err, cluster.ErrMalformed) {
				t.Errorf("%x: %v", data, err)
			}
			return
		}
		if again := cluster.AppendIncidents(nil, incidents); !bytes.Equal(again, data) {
			t.Errorf("%x encodes as %x", data, again)
		}
	})
}
