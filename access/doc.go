// Package access authenticates callers: it issues and verifies the tokens of people and applications. A token is
// signed, so a server can verify it without contacting any other. The package never decides what a caller may do; the
// front end's list of routes and the nodes do that. Its goroutines exit before Verifier.Run returns.
package access
