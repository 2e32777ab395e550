//go:build linux && oldreleases

package harness

import "dems/test/internal/release"

func init() { BuiltReleases = release.All }
