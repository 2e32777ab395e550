// Package release runs the released servers and clients beside those of this source. It builds them from the git history:
// the oldest and the newest release by default, and all of them with the build tag oldreleases.
package release
