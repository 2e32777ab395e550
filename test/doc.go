// Package test has no code. Its folders hold the tests that span several packages, sorted by what they
// need, and the tools that only tests use. docs/internals/testing.md says which folder takes a new test.
package test
