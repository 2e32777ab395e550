// Package release lists the releases whose stored data has to open for ever.
//
// test/frozen/regenerate.sh compiles it with the source of each release, so it imports only the standard library.
package release

// Release is a version that users may run.
type Release struct {
	Version string
	Go      string // the version that it was made for
	Commit  string // also the name of its folder in test/frozen/testdata
	Level   int    // the highest that it knows
}

// All has the releases, oldest first. After adding a row, run test/frozen/regenerate.sh with its commit.
var All = []Release{
	{Version: "0.1.0", Go: "1.26.8", Commit: "fd23ef8", Level: 1},
	{Version: "0.2.0", Go: "1.26.8", Commit: "924a789", Level: 2},
	{Version: "0.3.0", Go: "1.26.8", Commit: "c7bf734b", Level: 3},
	{Version: "0.4.0", Go: "1.26.8", Commit: "5f79c6c7", Level: 4},
	{Version: "0.5.0", Go: "1.26.8", Commit: "3ab3963c", Level: 5},
	{Version: "0.6.0", Go: "1.26.8", Commit: "1751a0a8", Level: 6},
	{Version: "0.7.0", Go: "1.26.8", Commit: "9318ec91", Level: 7},
	{Version: "0.8.0", Go: "1.26.8", Commit: "4d3531e7", Level: 7},
	{Version: "0.9.0", Go: "1.26.8", Commit: "d863fd66", Level: 8},
	{Version: "0.10.0", Go: "1.26.8", Commit: "18cdddf8", Level: 9},
	{Version: "0.11.0", Go: "1.26.8", Commit: "a4e83483", Level: 10},
	{Version: "0.12.0", Go: "1.26.8", Commit: "d5f25f79", Level: 10},
}

// Toolchain returns the environment variable that selects the release's version of Go, which the go command then downloads.
// Building every release with the current Go would hide differences between versions of Go, and 1.27 miscompiles 0.12.0.
func (r Release) Toolchain() string { return "GOTOOLCHAIN=go" + r.Go }

// HasMirror reports whether the release includes demsmirror, which came with level 8.
func (r Release) HasMirror() bool { return r.Level >= 8 }

// HasLogArchive reports whether the release includes demsctl snapshot follow, which came with level 9.
func (r Release) HasLogArchive() bool { return r.Level >= 9 }

// HasContacts reports whether the release has contacts, guests' accounts and email, which came with level 10.
func (r Release) HasContacts() bool { return r.Level >= 10 }

// Introducing returns the first release that knows a level. It panics if there is none.
func Introducing(level int) Release {
	for _, r := range All {
		if r.Level >= level {
			return r
		}
	}
	panic("release: no release knows the level")
}
