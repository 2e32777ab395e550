// Package reliability has the tests of real processes that measure time or memory, draw failures at
// random, or plant bugs, and the benchmarks of whole clusters. Only make reliability runs its tests, except
// TestLostServer and TestFreeEvent, which make test-e2e-systemd runs too.
package reliability
