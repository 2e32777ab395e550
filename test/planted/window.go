package planted

// The bugs of front ends that have several batches in flight.
var (
	// OpenWindow makes front ends begin batches however old the oldest one in flight is.
	OpenWindow = windows.add("open-window", never("frontend/internal/writes/window.go", "len(w.flights) >= depth"))
	// EagerStream makes front ends propose lines of a stream before the earlier ones are answered.
	EagerStream = windows.add("eager-stream",
		after("frontend/internal/writes/stream.go", "DoSome(ctx context.Context, commands []dems.Command) (Replies, error) {", eagerly))
)

// eagerly proposes the second command a moment after the first. Without a result, the stream sends it again.
const eagerly = `if len(commands) > 1 {
	second := make(chan Replies, 1)
	time.AfterFunc(time.Millisecond, func() {
		replies, _ := p.DoSome(ctx, commands[1:2])
		second <- replies
	})
	replies, err := p.DoSome(ctx, commands[:1])
	if next := <-second; err == nil { replies.Results = append(replies.Results, next.Results...) }
	return replies, err
}`
