// Package feed tests the feed of changes, the export and the city logs over real nodes, in virtual time, and
// measures them in real time. It has only tests.
package feed
