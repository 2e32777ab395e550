// Package harness runs the real programs for tests. It builds demsd and demsctl, starts clusters of
// processes, sends them traffic, injects faults, and checks what clients see.
//
// It signals only processes that it started. They and its goroutines end with the test.
package harness
