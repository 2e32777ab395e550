//go:build linux

package manual

import "testing"

// TestSlipsOnOneServer makes an organiser's mistakes after Going live.
func TestSlipsOnOneServer(t *testing.T) {
	t.Parallel()
	script := readPage(t, "docs/box-office/going-live.md").script() + read(t, "test/manual/testdata/slips.sh")
	if err := newShell(t).run(script); err != nil {
		t.Error(err)
	}
}
