//go:build linux

package reliability

import (
	"fmt"
	"testing"
	"time"

	"dems"
)

// BenchmarkDrawingStall puts a plan with 40,000 drawn places, and replaces its drawing, while a customer books and cancels
// without a pause. It reports the slowest of those requests, from the first put until a second after the last answer.
//
//	go test ./test/reliability -run '^$' -bench DrawingStall -benchtime 5x
func BenchmarkDrawingStall(b *testing.B) {
	const side = 200 // rows, and seats in each
	const seatWidth, rowDepth = 25, 30
	plan := dems.Plan{Drawing: new(dems.Drawing)}
	for y := range int32(side) {
		plan.Rows = append(plan.Rows, dems.PlanRow{Section: "Stalls", Row: fmt.Sprint(y + 1), Places: fmt.Sprint("1-", side)})
		for x := range int32(side) {
			plan.Drawing.Positions = append(plan.Drawing.Positions, dems.Point{seatWidth * x, rowDepth * y})
		}
	}

	c := newBenchCluster(b)
	other := c.addEvent("other", 1)

	var stall, put time.Duration
	for round := 0; b.Loop(); round++ {
		plan.ID = dems.PlanID(fmt.Sprint("TOR:stadium-", round))
		stop := c.keepBooking(other)
		for _, label := range []string{"Stage", "Pitch"} { // the second upload changes only the drawing
			plan.Drawing.Shapes = []dems.Shape{{Kind: "text", Height: 20, Text: label}}
			began := time.Now()
			if _, err := c.api.PutPlan(b.Context(), plan); err != nil {
				b.Error(err)
			}
			put = max(put, time.Since(began))
		}
		time.Sleep(time.Second) // for the nodes that were not in the majority
		stall = max(stall, stop())
	}
	b.ReportMetric(stall.Seconds()*1000, "stall-ms")
	b.ReportMetric(put.Seconds()*1000, "put-ms")
}
