// Package release runs the released servers and clients beside those of this source. It builds
// them from the git history.
package release
