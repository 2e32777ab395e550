// Package pages reads the Markdown pages of the manual, and runs their examples against real processes.
// CONTRIBUTING.md describes how examples are marked. A script ends every process that it starts.
package pages
