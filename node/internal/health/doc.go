// Package health is what a node says about itself: its status, and its problems.
//
// It owns the last look at the node's progress and the recent starts of front ends, and logs when a problem begins or
// ends. It never repairs anything and never asks another server. The caller runs Watch.Run.
package health
