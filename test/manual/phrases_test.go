//go:build linux

package manual

import (
	"compress/gzip"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// retiredPhrase is wording that users stumble over, wherever it appears.
type retiredPhrase struct {
	pattern *regexp.Regexp
	instead string
}

func retire(pattern, instead string) retiredPhrase {
	return retiredPhrase{regexp.MustCompile(`(?i)\b(?:` + pattern + `)\b`), instead}
}

// retiredPhrases leaves out words that are right in some sentences, such as "place" and "answer".
var retiredPhrases = []retiredPhrase{
	retire(`own IDs?`, "custom ID"),
	retire(`data folders?`, "data directory"),
	retire(`(?:meets?|meeting|met) a bug`, "hit a bug, or fail because of a bug"),
	retire(`for good`, "permanently"),
	retire(`a (?-i:put)`, "a PUT request, or the effect that is meant"),
	retire(`letter case counts`, "is case-sensitive"),
	retire(`small letters`, "lowercase"),
	retire(`feed of changes`, "change feed"),
	retire(`stated capacity`, "fixed capacity"),
	retire(`codes of tickets`, "ticket codes"),
	retire(`key of tokens`, "token-signing key"),
	retire(`be a door`, "scan tickets"),
}

// unchangeableTexts may be quoted although they contain a retired phrase. The state machine writes them into the
// replicated state, so rewording them would split a cluster of mixed versions.
var unchangeableTexts = []string{"has met a bug, and was refused"}

// ordinaryEnglish matches the few expressions that contain a retired phrase by coincidence.
var ordinaryEnglish = regexp.MustCompile(`(?i)(?:\b(?:its|their|your)|['’]s) own IDs?\b|\bfor good (?:reason|measure)`)

// findRetiredPhrases describes each retired phrase in text, including those that span a line break.
func findRetiredPhrases(text string) []string {
	text = strings.Join(strings.Fields(text), " ")
	for _, unchangeable := range unchangeableTexts {
		text = strings.ReplaceAll(text, unchangeable, "…")
	}
	text = ordinaryEnglish.ReplaceAllString(text, "…")

	const margin = 40 // bytes on either side, enough to search for
	var found []string
	for _, phrase := range retiredPhrases {
		for _, at := range phrase.pattern.FindAllStringIndex(text, -1) {
			excerpt := strings.ToValidUTF8(text[max(at[0]-margin, 0):min(at[1]+margin, len(text))], "")
			found = append(found, "“"+text[at[0]:at[1]]+"” in “"+excerpt+"”; write instead: "+phrase.instead)
		}
	}
	return found
}

// TestNoRetiredPhrases reads the help in docs/reference, and the console in its bundle, which has the texts but not the
// comments. Other tests keep both up to date.
func TestNoRetiredPhrases(t *testing.T) {
	files := sourceFiles(t)
	for name, pattern := range map[string]string{
		"front pages": `^(README|CHANGELOG|CONTRIBUTING|SECURITY)\.md$`,
		"manual":      `^docs/((box-office|coding|concepts|operating)/)?[^/]+\.md$`,
		"reference":   `^docs/reference/.+\.md$`,
		"OpenAPI":     `^frontend/rest/openapi\.json$`,
		"console":     `^frontend/internal/assets/bundle/.+\.(js|html)\.gz$`,
	} {
		t.Run(name, func(t *testing.T) {
			included := regexp.MustCompile(pattern)
			if !slices.ContainsFunc(files, included.MatchString) {
				t.Fatalf("no file matches %s", pattern)
			}
			for _, file := range files {
				if !included.MatchString(file) {
					continue
				}
				for _, finding := range findRetiredPhrases(readUnpacked(t, file)) {
					t.Errorf("%s: %s", file, finding)
				}
			}
		})
	}
}

// readUnpacked is like read, but decompresses a file whose name ends in .gz.
func readUnpacked(t *testing.T, name string) string {
	t.Helper()
	content := read(t, name)
	if path.Ext(name) != ".gz" {
		return content
	}

	reader, err := gzip.NewReader(strings.NewReader(content))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	data, err := io.ReadAll(reader)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return string(data)
}

func TestFindRetiredPhrases(t *testing.T) {
	for text, want := range map[string]int{
		"Own ID, if you want one":                        1,
		"Keep every data\n  folder.":                     1,
		"The request has met a bug in DEMS.":             1,
		"A put removes the node for good.":               2,
		"Send a PUT request.":                            0,
		"Give each scanner its own ID.":                  0,
		"It is an unknown ID.":                           0,
		"putOrder of bob has met a bug, and was refused": 0,
	} {
		if found := findRetiredPhrases(text); len(found) != want {
			t.Errorf("%q: found %q, want %d phrases", text, found, want)
		}
	}
}
