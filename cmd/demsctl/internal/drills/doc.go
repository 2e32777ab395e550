// Package drills has the commands drill and bench, which put a cluster under load and report how
// it did.
package drills
