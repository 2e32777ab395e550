package boxoffice

import (
	"context"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// A page of the maximum size can have megabytes of descriptions, so the nodes get more time for it than the 400 ms of
// an ordinary read (reads.ReadTimeout). A delay stands in for the size: the page has only the one event that run
// creates.
func TestLargePageMayTakeLong(t *testing.T) {
	run(t, nil, func(o *office) {
		for _, id := range o.IDs() {
			err := o.Node(id).Inject(o.t.Context(), cluster.Fault{Kind: cluster.Slow, Delay: 450 * time.Millisecond})
			if err != nil {
				o.t.Fatal(err)
			}
		}

		ctx, cancel := context.WithTimeout(o.t.Context(), 5*time.Second)
		defer cancel()

		reply, err := o.core.Browse(ctx, dems.Browse{Limit: dems.MaxPage})
		if err != nil || len(reply.Result.Events) != 1 {
			o.t.Errorf("%d events, %v", len(reply.Result.Events), err)
		}
	})
}
