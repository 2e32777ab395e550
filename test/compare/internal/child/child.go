// Package child ties a server to the life of this program, so that a killed measurement leaves none running.
// It starts no process and no goroutine.
package child
