// Package lifecycle tests, in virtual time, how a running cluster is raised, grown, moved and shrunk.
// It has only tests.
package lifecycle
