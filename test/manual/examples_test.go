//go:build linux

package manual

import (
	"strings"
	"testing"

	"dems/test/internal/pages"
)

func TestExamples(t *testing.T) {
	t.Parallel()
	for _, name := range pagePaths(t) {
		t.Run(strings.TrimPrefix(name, "docs/"), func(t *testing.T) {
			t.Parallel()
			p := readPage(t, name)
			if t.Failed() {
				return
			}

			err := newShell(t).Follow(p)
			if err != nil {
				t.Error(err)
			}
		})
	}
}

func TestWrongExamplesFail(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"unknown flag":      {"# Title\n\n```sh\ndemsctl version --long\ntrue\n```\n", "line 4 failed"},
		"pipeline":          {"```sh\nfalse | cat\n```\n", "line 2 failed"},
		"list":              {"```sh\nfalse && true\n```\n```sh\ntrue\n```\n", "line 3 failed"}, // at the closing fence; see frame
		"hidden step":       {"<!-- test: false -->\n", "line 1 failed"},
		"within a function": {"\n<!-- test: curl --no-such-option -->\n", "line 2 failed"}, // helpers.sh wraps curl
		"no refusal":        {"```sh fails\ntrue\n```\n", "should have failed"},
		"other output":      {"```sh\necho 30 seats\n```\n```text output\n3 seats\n```\n", `no line "3 seats"`},
		"other order":       {"```sh\necho a; echo b\n```\n```text output\nb\na\n```\n", `no line "a"`},
		"does not compile":  {"```go\npackage main\nfunc main() { book() }\n```\n", "undefined: book"},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := pages.Parse(name, c.text)
			if err != nil {
				t.Fatal(err)
			}

			err = newShell(t).Follow(p)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an error with %q", err, c.want)
			}
		})
	}
}
