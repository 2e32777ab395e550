package language

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func mustDecode(t *testing.T, code, data string) *Catalogue {
	t.Helper()
	catalogue, err := Decode(code, []byte(data))
	if err != nil {
		t.Fatal(err)
	}
	return catalogue
}

func TestTextFillsPlaceholdersOnce(t *testing.T) {
	catalogue := mustDecode(t, "en", `{"a.greeting": "{name}, meet {other}. Bye, {name}."}`)
	for name, test := range map[string]struct {
		key    string
		values []any
		want   string
	}{
		"names":               {"a.greeting", []any{"other", 7, "name", "Zoë"}, "Zoë, meet 7. Bye, Zoë."},
		"braces in a value":   {"a.greeting", []any{"name", "{other}", "other", "{name}"}, "{other}, meet {name}. Bye, {other}."},
		"a value like a name": {"a.greeting", []any{"name", "other", "other", ""}, "other, meet . Bye, other."},
		"a missing value":     {"a.greeting", []any{"name", "Zoë", "other"}, "Zoë, meet {other}. Bye, Zoë."},
		"an unknown key":      {"a.farewell", nil, "a.farewell"},
	} {
		if got := catalogue.Text(test.key, test.values...); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestCountSelectsThePluralFormOfTheLanguage(t *testing.T) {
	const data = `{"a.seats": {"one": "one", "few": "few", "other": "other"}}`
	counts := []int{0, 1, 2, 5, 22, -1}
	for code, want := range map[string]string{
		"en": "other one other other other one",
		"fr": "one one other other other one",
		"pl": "other one few other few one", // 0 and 5 need "many", which is missing
		"ja": "other other other other other other",
	} {
		catalogue := mustDecode(t, code, data)
		var forms []string
		for _, count := range counts {
			forms = append(forms, catalogue.Text("a.seats", "count", count))
		}
		if got := strings.Join(forms, " "); got != want {
			t.Errorf("%s has the forms %q for %v, want %q", code, got, counts, want)
		}
	}
}

func TestParseTakesCodesAsPeopleTypeThem(t *testing.T) {
	for _, test := range []struct {
		codes []string
		want  string
	}{
		{nil, "en"},
		{[]string{"", " "}, "en"},
		{[]string{"fr"}, "fr"},
		{[]string{"fr", "en"}, "fr,en"},
		{[]string{" EN ", "\u00a0Fr"}, "en,fr"},
		{[]string{"fr-CA", "en_GB"}, "fr,en"},
		{[]string{"fr_CA.UTF-8"}, "fr"},
		{[]string{"fr, en,"}, "fr,en"},
		{[]string{"fr en"}, "fr,en"},
		{[]string{"fr", "en", "FR-ca"}, "fr,en"},
	} {
		if got, err := Parse(test.codes); err != nil || got.String() != test.want {
			t.Errorf("%q: got %s, %v; want %s", test.codes, got, err, test.want)
		}
	}
}

func TestUnknownLanguageListsTheKnownOnes(t *testing.T) {
	for _, code := range []string{"tlh", "french", "f", "-", "*", "../en"} {
		_, err := Parse([]string{"fr", code})
		if err == nil {
			t.Errorf("%q is accepted", code)
			continue
		}
		for _, want := range []string{code, "en (English)", "fr (Français)"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("no %q in the error %q", want, err)
			}
		}
	}
}

func TestChooseFollowsAcceptLanguage(t *testing.T) {
	list := List{{Code: "fr"}, {Code: "en"}, {Code: "pt-PT"}, {Code: "pt-BR"}}
	for name, test := range map[string]struct{ header, want string }{
		"no header":             {"", "fr"},
		"a browser's":           {"en-US,en;q=0.9,fr;q=0.8", "en"},
		"weights out of order":  {"fr;q=0.5, EN ; Q=0.7", "en"},
		"equal weights":         {"en,fr", "en"},
		"a second choice":       {"de-DE,de;q=0.9,en;q=0.1", "en"},
		"nothing in common":     {"de, english", "fr"},
		"not acceptable":        {"en;q=0", "fr"},
		"anything":              {"*, en;q=0.5", "fr"},
		"a region":              {"pt-br", "pt-BR"},
		"no region":             {"pt", "pt-PT"},
		"malformed weights":     {"en;q=NaN,en;q=2,en;q=-1,en;q=,en;0.5,;;,", "fr"},
		"a huge header":         {"en;q=0.5," + strings.Repeat("de,", 1<<20) + "pt", "en"},
		"a huge item":           {"en-" + strings.Repeat("x", 1<<20), "fr"},
		"a weight past the end": {strings.Repeat(",", maxHeaderBytes-len("en")) + "en;q=0", "fr"},
	} {
		if got := list.Choose(test.header).Code; got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}

	if got := List(nil).Choose("fr"); got != English() {
		t.Errorf("an empty list chooses %s, want English", got.Code)
	}
}

func TestPageKeysOmitMail(t *testing.T) {
	keys := PageKeys()
	isMail := func(key string) bool { return strings.HasPrefix(key, "mail.") }
	if !slices.IsSorted(keys) || !slices.Contains(keys, "language.name") || slices.ContainsFunc(keys, isMail) {
		t.Errorf("got %q", keys)
	}
}

func TestPageTextsFitInAScriptElement(t *testing.T) {
	catalogue := mustDecode(t, "fr", `{"language.name": "</script><!-- é", "type.seminar": {"one": "<un>", "other": "des"}}`)
	encoded := catalogue.PageTexts()
	if text := string(encoded); strings.ContainsAny(text, "<>\n") || !strings.Contains(text, "é") {
		t.Errorf("want one line without angle brackets, and with é as it is: %s", text)
	}

	var values []any
	keys := PageKeys()
	if err := json.Unmarshal(encoded, &values); err != nil || len(values) != len(keys) {
		t.Fatalf("%d values for %d keys: %v", len(values), len(keys), err)
	}
	if got := values[slices.Index(keys, "language.name")]; got != "</script><!-- é" {
		t.Errorf("language.name is %q", got)
	}
	if forms, _ := values[slices.Index(keys, "type.seminar")].(map[string]any); forms["one"] != "<un>" {
		t.Errorf("type.seminar has the forms %v", forms)
	}
}
