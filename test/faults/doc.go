// Package faults has the longer tests of real processes: servers are killed, stopped, cut off and
// made to lie, and operators repair them.
package faults
