// Package manual tests the README and the pages under docs. It runs their examples against real
// processes, follows their links, and generates the reference. CONTRIBUTING.md describes how
// examples are marked. The package has tests only, and they end every process that they start.
package manual
