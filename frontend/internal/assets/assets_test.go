package assets

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

// releasedArchive holds the console's files as released in 0.7.0, so it must never change. This test pins its checksum,
// which needs no old binary. TestUpgradeOfUnbundledPage compares the archive with the release itself.
func TestReleasedArchiveIsUnchanged(t *testing.T) {
	const want = "c40a764248855a1f286ab52628b41e409ab1a95d99e826ab9538fd45adff4a82"
	if got := fmt.Sprintf("%x", sha256.Sum256(releasedArchive)); got != want {
		t.Errorf("the archive has the checksum %s, want %s", got, want)
	}
}
