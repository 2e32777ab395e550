//go:build linux

package manual

import (
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/pages"
)

// scriptOf returns the script of a page that consists of parts.
func scriptOf(t *testing.T, parts ...string) string {
	p, err := pages.Parse(t.Name(), strings.Join(parts, "\n"))
	harness.MustSucceed(t, err)
	return p.Script()
}
