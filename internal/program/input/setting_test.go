package input

import (
	"os"
	"slices"
	"testing"
)

func TestSettingsAndArguments(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "/home/alice")
	for _, folder := range []string{"old", "old\r", `"old"`} {
		if err := os.Mkdir(folder, 0o700); err != nil {
			t.Fatal(err)
		}
	}

	for value, want := range map[string]string{
		"new\r":     "new",
		"\"new\"\r": "new",
		"~/new\r":   "/home/alice/new",
		"~new":      "~new",
		"old\r":     "old\r",
		`"old"`:     `"old"`,
	} {
		if got := Setting(value); got != want {
			t.Errorf("Setting(%q) = %q, want %q", value, got, want)
		}
	}

	for value, want := range map[string]bool{
		"new\r/n1": true, "old\rDEMSD_ID=n1": true, "old\r/n1": false, "old\r": false, "a=1\r\nb=2": false,
	} {
		if got := HasStrayCR(value); got != want {
			t.Errorf("HasStrayCR(%q) = %t", value, got)
		}
	}

	got := Arguments([]string{"status\r", "--auth\r", "", "\r", `"key"`, "old\r", "--dir=old\r", "\r"})
	want := []string{"status", "--auth", "", "", `"key"`, "old\r", "--dir=old\r"}
	if !slices.Equal(got, want) {
		t.Errorf("arguments %q, want %q", got, want)
	}
}

func TestURL(t *testing.T) {
	for address, scheme := range map[string]string{
		"127.0.0.1:8080":        "http://",
		"127.8.0.1":             "http://",
		"[::1]:8080":            "http://",
		"LocalHost:8080/dems/":  "http://",
		"192.0.2.1:8080":        "https://",
		"localhost.example.org": "https://",
		"http://example.org":    "",
		"http:/example.org":     "",
		"http//example.org":     "",
		"ftp://localhost":       "",
		":8080":                 "",
		"":                      "",
	} {
		if got := URL(address); got != scheme+address {
			t.Errorf("URL(%q) = %q, want %q", address, got, scheme+address)
		}
	}
}
