// Package health produces a node's reports about itself: its status (Reporter) and its problems (Watch).
//
// It owns the record of the node's recent progress and of the recent starts of front ends, and logs when a problem
// begins or clears. It never repairs anything and never calls another server. The caller runs Watch.Run.
package health
