package cluster_test

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"dems/cluster"
	"dems/test/draw"
)

func TestRevocationsRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		revocations := draw.List(t, "revocations", drawRevocation)
		decoded, err := cluster.DecodeRevocations(cluster.AppendRevocations(nil, revocations))
		if err != nil || len(revocations) > 0 && !reflect.DeepEqual(decoded, revocations) {
			t.Fatalf("%+v come back as %+v, %v", revocations, decoded, err)
		}
	})
}

func TestRevocationsRefuseWhatEncodersNeverWrite(t *testing.T) {
	for name, test := range map[string]struct{ data, want string }{
		"none":        {"\x00", ""},
		"one":         {"\x01\x01x\x00\x00", ""},
		"of nobody":   {"\x01\x00\x00\x00\x00", "nobody"},
		"cut":         {"\x01\x01x\x00", "truncated"},
		"too many":    {"\x81\x80\x04" + strings.Repeat("\x01x\x00\x00", 65537), "too large"},
		"a long name": {"\x01\x80\x02" + strings.Repeat("x", 256) + "\x00\x00", "too large"},
	} {
		_, err := cluster.DecodeRevocations([]byte(test.data))
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q", name, err, test.want)
		}
	}
}

func TestRevocationLifetime(t *testing.T) {
	const day = 24 * time.Hour
	for subject, want := range map[string]time.Duration{
		"MTLC0001": 90 * day, "operator/alice": 90 * day, "auditor/node": 90 * day, "frontend/fe2": 730 * day, "node/n4": 730 * day,
	} {
		if got := (&cluster.Revocation{Subject: subject}).Lifetime(); got != want {
			t.Errorf("%s: %v, want %v", subject, got, want)
		}
	}
}

// FuzzRevocations checks that any input that decodes is encoded to the same bytes again.
func FuzzRevocations(f *testing.F) {
	rapid.Check(f, func(t *rapid.T) {
		f.Add(cluster.AppendRevocations(nil, draw.List(t, "revocations", drawRevocation)))
	})
	f.Fuzz(func(t *testing.T, data []byte) {
		revocations, err := cluster.DecodeRevocations(data)
		if err != nil {
			if !errors.Is(err, cluster.ErrMalformed) {
				t.Errorf("%x: %v", data, err)
			}
			return
		}
		if again := cluster.AppendRevocations(nil, revocations); !bytes.Equal(again, data) {
			t.Errorf("%x encodes as %x", data, again)
		}
	})
}
