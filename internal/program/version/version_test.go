package version

import "testing"

func TestIsOlder(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"0.12.0", "0.13.0", true},
		{"0.9.0", "0.13.0", true}, // numbers, not text
		{"0.13.0", "0.12.9", false},
		{"0.13.0+e57261c", "0.13.0+ffffff0", false},
		{"unknown", "0.1.0", true},
		{"unknown", "unknown", false},
	} {
		if got := IsOlder(c.a, c.b); got != c.want {
			t.Errorf("IsOlder(%q, %q) = %v, want %v", c.a, c.b, got, c.want)
		}
	}
}
