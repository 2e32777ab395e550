package spelling

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

func TestNamesAreSpelledAsAtTheCounter(t *testing.T) {
	var examples []struct{ Typed, Name string }
	data, err := os.ReadFile("testdata/names.json")
	if err != nil || json.Unmarshal(data, &examples) != nil || len(examples) == 0 {
		t.Fatalf("there are no examples: %v", err)
	}

	for _, example := range examples {
		if got := Shortened(Name(example.Typed)); got != example.Name {
			t.Errorf("%q is spelled %q, want %q", example.Typed, got, example.Name)
		}
	}
}

func TestConsoleHasTheSameLetters(t *testing.T) {
	script, err := os.ReadFile("../../frontend/console/common/customer.js")
	_, table, _ := strings.Cut(string(script), "const spellings = {")
	table, _, _ = strings.Cut(table, "}")
	if err != nil || strings.Count(table, ":") != len(letters) {
		t.Fatalf("the console has the letters %q (%v), want %d", table, err, len(letters))
	}

	for letter, plain := range letters {
		if !strings.Contains(table, string(letter)+": '"+plain+"'") {
			t.Errorf("the console does not spell %c as %s", letter, plain)
		}
	}
}
