package spelling

import (
	"hash/crc32"
	"testing"
	"unicode"
)

// Nodes compare the results of their searches, so no update of Go or of its Unicode tables may change the folding.
func TestFoldingNeverChanges(t *testing.T) {
	var all []byte
	for r := range unicode.MaxRune + 1 {
		all = append(AppendFolded(all, string(r)), 0)
	}
	if got, want := crc32.ChecksumIEEE(all), uint32(0x1564cc83); got != want {
		t.Errorf("the folded characters have the checksum %#x, want %#x", got, want)
	}
}
