package rest

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems/cluster"
)

const (
	// baseBytes is the memory that a busy front end needs apart from its visitors.
	baseBytes = 64 << 20
	// visitorBytes is the memory for one visitor in a rush: a connection with TLS and HTTP/2, two requests in progress,
	// and enough garbage that the collector can pause.
	visitorBytes = 104 << 10
	// fewestVisitors keeps a front end usable whatever Config.Memory returns.
	fewestVisitors = 256
	// fullTime is how long the front end counts as full after it has closed a connection. That page returns within this time.
	fullTime = 20 * time.Second
	// capacityNotice is how long the status says that the capacity was exceeded.
	capacityNotice = 15 * time.Minute
)

// capacity turns the front end's memory into a number of visitors, from which the limits on connections and on waiting
// polls follow. It reports when there were more. It is safe for concurrent use.
type capacity struct {
	memory   func() int64              // Config.Memory
	exceeded atomic.Pointer[time.Time] // when a connection was last closed for lack of memory, or nil
	allBusy  atomic.Pointer[time.Time] // when a new connection was last closed because none was idle, or nil
}

func newCapacity(config Config) *capacity {
	c := &capacity{memory: config.Memory}
	promauto.With(config.Registry).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "dems_frontend_visitor_capacity",
		Help: "Number of visitors that the front end has the memory to keep connected, up to 16,384.",
	}, func() float64 { return float64(min(c.visitors(), maxConnections)) })
	return c
}

// visitors returns how many visitors fit into the memory.
func (c *capacity) visitors() int {
	return int(min(max((c.memory()-baseBytes)/visitorBytes, fewestVisitors), math.MaxInt32))
}

func (c *capacity) noteExceeded() { c.exceeded.Store(new(time.Now())) }

func (c *capacity) noteAllBusy() { c.allBusy.Store(new(time.Now())) }

func (c *capacity) isFull() bool { return c.wasExceededWithin(fullTime) }

func (c *capacity) wasExceededWithin(period time.Duration) bool {
	at := c.exceeded.Load()
	return at != nil && time.Since(*at) < period
}

// problems returns VisitorsLimited if the capacity has recently been exceeded, or all connections have been busy.
func (c *capacity) problems() []cluster.Problem {
	if at := c.allBusy.Load(); at != nil && time.Since(*at) < capacityNotice {
		return []cluster.Problem{cluster.Problemf(cluster.VisitorsLimited, "It has recently closed new connections, because all "+
			"of its connections were busy, for example with streams of the change feed. Close some streams, give it more "+
			"memory and open files (ulimit -n), or add another front end.")}
	}
	if !c.wasExceededWithin(capacityNotice) {
		return nil
	}
	// The text has no figures, because other front ends believe it only while most nodes have the same one.
	return []cluster.Problem{cluster.Problemf(cluster.VisitorsLimited, "It has recently had more visitors than fit into its "+
		"memory, so some had to wait and connect again. Before the next big sale, add memory or another front end.")}
}
