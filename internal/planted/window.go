package planted

// The bugs of front ends that have several batches in flight. The tests of package frontend find them.
const (
	// OpenWindow makes front ends begin batches however old the oldest one in flight is.
	OpenWindow Bug = "open-window"
	// EagerStream makes front ends propose lines of a stream before the earlier ones are answered.
	EagerStream Bug = "eager-stream"
)

// WindowBugs returns the bugs of front ends that have several batches in flight. They are not among Bugs.
func WindowBugs() []Bug { return []Bug{OpenWindow, EagerStream} }
