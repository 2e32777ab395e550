// Package version has the version of this source, for programs and for the client.
package version

// Release is the version of this source. CHANGELOG.md says what it brings.
const Release = "0.12.0"
