package cluster

import (
	"time"

	"dems"
)

// Countdown is a node's report on its wait for the automatic raise to its MaxLevel. The zero value prevents that raise.
type Countdown struct {
	Allows Level     // the highest level to which the node lets the cluster raise itself
	Ends   time.Time // when the wait will be over, in confirmed time; zero while the node is not counting
	IsOver bool
}

// PlannedRaise says when a cluster will raise its feature level automatically, or why it will not.
type PlannedRaise struct {
	Level     Level      `json:"level"`       // the level after the raise
	At        time.Time  `json:"at,omitzero"` // the earliest time; zero if there are obstacles
	Obstacles []Obstacle `json:"obstacles,omitempty"`
	Closings  *Closings  `json:"closings,omitzero"` // nil if the nodes haven't responded in time
}

// MaxClosings is the most events that Closings lists.
const MaxClosings = 100

// Closings lists the events that are still on sale, and whose sales a raise will close because they are over.
type Closings struct {
	Events []ClosingEvent `json:"events"`        // the latest, in chronological order
	More   bool           `json:"more,omitzero"` // there may be others
}

// ClosingEvent is one of Closings.Events.
type ClosingEvent struct {
	Event dems.EventKey `json:"event"`
	Title string        `json:"title,omitzero"`
	Date  dems.Date     `json:"date"`
}

// Obstacle is a reason for which a server prevents a raise of the feature level.
type Obstacle struct {
	Code   ObstacleCode `json:"code"`
	Server string       `json:"server"` // the ID of a node or a front end
	Detail string       `json:"detail"` // a clause, such as "node n2 does not respond"
}

// ObstacleCode identifies a kind of Obstacle.
type ObstacleCode string

// The kinds of obstacle. HeldBack and NotCounting prevent only the automatic raise, and not an operator's.
const (
	OlderVersion ObstacleCode = "older_version" // the server does not support the level
	SilentNode   ObstacleCode = "silent_node"   // the node does not respond
	EmptyNode    ObstacleCode = "empty_node"    // the node has an empty data directory
	HeldBack     ObstacleCode = "held_back"     // the node runs with a lower --level
	NotCounting  ObstacleCode = "not_counting"  // the node is starting, or the clocks disagree
)
