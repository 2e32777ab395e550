package memory

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime/debug"
	"sync"
	"time"
)

const (
	// guardInterval is how often Guard measures. A state that is being built grows by a few megabytes in that time.
	guardInterval = 10 * time.Millisecond

	// Guard leaves a third of what the other processes use available to them, within these bounds. On a small server, the
	// upper one is above the reserve at which a node stops selling. A large server raises it to one part in marginShare.
	leastMargin = 32 << 20
	mostMargin  = 192 << 20
	marginShare = 16
)

// ErrShort is the error of work that Guard has abandoned.
var ErrShort = errors.New("there is not enough memory")

// Guard calls work, which builds a whole state, and abandons it before the kernel would kill this process or a node
// beside it. It measures instead of estimating, because the size of a state in memory depends on what it holds.
//
// Guard returns as soon as it abandons the work or ctx is done, although work may still be running. So work must stop
// when its context ends, unless the caller exits immediately. The memory that work no longer uses is released to other
// processes when work returns.
func Guard[T any](ctx context.Context, work func(context.Context) (T, error)) (T, error) {
	return guard(ctx, Own(), work)
}

func guard[T any](ctx context.Context, meter *Meter, work func(context.Context) (T, error)) (T, error) {
	// Without a limit, garbage would take as much memory again as the state.
	lift := limits.add(meter.heapLimit())

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type outcome struct {
		result T
		err    error
	}
	done := make(chan outcome) // unbuffered, so that exactly one side releases the memory
	go func() {
		result, err := work(ctx)
		lift() // not when Guard returns: abandoned work needs the limit most
		select {
		case done <- outcome{result, err}:
		case <-ctx.Done(): // Guard gives up, and its caller may be starting a node that needs the memory
			debug.FreeOSMemory()
		}
	}()

	ticker := time.NewTicker(guardInterval)
	defer ticker.Stop()
	var none T
	for {
		select {
		case got := <-done:
			debug.FreeOSMemory()
			return got.result, got.err
		case <-ctx.Done():
			return none, ctx.Err()
		case <-ticker.C:
			if err := meter.checkRoom(); err != nil {
				return none, err
			}
		}
	}
}

// limits are those of all work that is running. Abandoned work may still run when the next Guard begins.
var limits heapLimits

// heapLimits keeps the limit of Go's collector at the lowest one that was added, until all are lifted.
type heapLimits struct {
	mu       sync.Mutex
	active   int
	original int64 // from before the first one
}

func (h *heapLimits) add(limit int64) (lift func()) {
	h.mu.Lock()
	defer h.mu.Unlock()

	current := debug.SetMemoryLimit(-1)
	if h.active == 0 {
		h.original = current
	}
	h.active++
	debug.SetMemoryLimit(min(current, limit))

	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.active--
		if h.active == 0 {
			debug.SetMemoryLimit(h.original)
		}
	}
}

// Fits reports whether this process can use so many more bytes without Guard abandoning it.
func Fits(bytes uint64) bool { return bytes <= Own().room() }

// room returns how many more bytes this process can use.
func (m *Meter) room() uint64 {
	own, least := m.used(), uint64(math.MaxInt64)
	for _, pool := range m.Pools() {
		least = min(least, pool.Available-min(pool.Available, pool.margin(own)))
	}
	return least
}

// heapLimit returns the limit for Go's collector. It is below the point at which checkRoom fails, so garbage alone does
// not make Guard give up while the other processes keep their size.
func (m *Meter) heapLimit() int64 {
	own, limit := m.used(), uint64(math.MaxInt64)
	for _, pool := range m.Pools() {
		usable := own + pool.Available
		upToMargin := (usable - min(usable, pool.margin(own))) / 8 * 7
		onFullMachine := usable / 3 // there, checkRoom accepts up to half
		limit = min(limit, max(upToMargin, onFullMachine))
	}
	return int64(limit)
}

// checkRoom returns ErrShort if this process has to stop growing.
func (m *Meter) checkRoom() error {
	own := m.used()
	for _, pool := range m.Pools() {
		// A process that is smaller than what is left has not caused the shortage, so a small state is still accepted.
		if pool.Available < min(pool.margin(own), own) {
			return fmt.Errorf("%w: this command needs more than %d MiB to load the data, and other programs use %d of the "+
				"%d MiB.\nIf DEMS is running on this machine, stop it while you run this command. With the Debian package:\n"+
				"  systemctl stop dems-frontend dems-node\nOtherwise add memory, or run the command on a larger machine",
				ErrShort, own>>20, pool.others(own)>>20, pool.Total>>20)
		}
	}
	return nil
}

// others returns the bytes that other processes use, if this one uses own.
func (p Pool) others(own uint64) uint64 { return p.Total - min(p.Total, p.Available+own) }

func (p Pool) margin(own uint64) uint64 {
	return min(max(p.others(own)/3, leastMargin), max(mostMargin, p.Total/marginShare))
}
