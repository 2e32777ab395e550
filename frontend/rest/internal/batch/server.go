package batch

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/places"
)

const (
	// MaxStreams is how many batch streams may be open. Each may hold MaxAnswerBytes.
	MaxStreams = 64
	// MaxStreamsOfOne is how many of them may be of one identity.
	MaxStreamsOfOne = 8
	// MaxStreamsOfShop replaces it for a shop, which stands for all its customers.
	MaxStreamsOfShop = MaxStreams - MaxStreamsOfOne
	// MaxLineBytes is the longest line of a batch, in bytes, without its end.
	MaxLineBytes = api.MaxBodyBytes
	// lineHeadBytes is what a plan or blocked places may take beyond their api.BodyLimit: the line also has the
	// operation, the IDs and the key.
	lineHeadBytes = 1 << 10
	// MaxAnswerBytes is how many bytes of answers may wait for the client. Then the stream stops
	// reading. They are the answers to about 90,000 bookings.
	MaxAnswerBytes = 16 << 20
	// maxWaitingLines and maxWaitingBytes bound the lines that are read while earlier ones are
	// executed. They fill the largest batch.
	maxWaitingLines = 2048
	maxWaitingBytes = 512 << 10
	// IdleTimeout is how long a stream may go without a line that arrives or an answer that leaves.
	IdleTimeout = 2 * time.Minute
	// ProxyTimeout is how long a proxy that has the whole request may take to send more of it.
	ProxyTimeout = 5 * time.Second
)

// Cluster executes the lines of a stream.
type Cluster interface {
	frontend.Streamer
	Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error)
}

// Adviser gives the details that a single request would get.
type Adviser interface {
	AdviceFor(command *dems.Command, code dems.Code) string
	DetailOf(failure *dems.Error) string
}

// Config is what streams need. All fields but Verify are required.
type Config struct {
	Cluster Cluster
	Adviser Adviser
	Names   api.Names
	// Verify returns an error once a token is no longer valid. Nil: authentication is off.
	Verify   func(token string) (access.Identity, error)
	Large    *places.Slots    // for answers that can be large
	Pacer    *places.Pacer    // of long work
	Bulk     *places.Pacer    // of streams that have more lines than they get answered
	Deadline time.Duration    // of each call to the cluster
	Running  context.Context  // ends when the server begins to shut down
	Now      func() time.Time // stamps commands
	Logger   *slog.Logger
}

// Request is a request whose head has been checked.
type Request struct {
	HTTP   *http.Request
	Writer http.ResponseWriter
	By     string // the user
	Token  string
	Tenant *places.Tenant
	Known  dems.Catalogue // the cities and the types, as far as they are known
}

// Outcome describes a stream that has ended, for the metrics and the audit trail.
type Outcome struct {
	Sent    int64     // bytes
	Code    dems.Code // of the answer that ended the stream early; OK if none did
	Failure error     // the cause of that answer
}

// Server serves batch streams, and counts them and their lines.
type Server struct {
	config Config
	lines  prometheus.Counter

	mu   sync.Mutex
	open int
	of   map[dems.UserID]int
}

// NewServer registers the metrics of streams, and returns their server.
func NewServer(config Config, registry *prometheus.Registry) *Server {
	b, with := &Server{config: config, of: map[dems.UserID]int{}}, promauto.With(registry)
	b.lines = with.NewCounter(prometheus.CounterOpts{
		Name: "dems_frontend_stream_lines_total", Help: "Lines of batch streams that were answered.",
	})
	with.NewGaugeFunc(prometheus.GaugeOpts{Name: "dems_frontend_streams", Help: "Batch streams in progress."}, b.Count)
	return b
}

// Enter counts a new stream of a user, unless there are too many.
func (b *Server) Enter(user dems.UserID) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	most := MaxStreamsOfOne
	if user.IsShop() {
		most = MaxStreamsOfShop
	}
	if b.open == MaxStreams || b.of[user] == most {
		return dems.Errorf(dems.RateLimited,
			"A front end serves %d batch streams at once, %d of one user; end one, or send this one again later.",
			MaxStreams, most)
	}
	b.open++
	b.of[user]++
	return nil
}

// Leave counts the end of a stream that has entered.
func (b *Server) Leave(user dems.UserID) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.open--
	b.of[user]--
	if b.of[user] == 0 {
		delete(b.of, user)
	}
}

// Count returns how many streams are open, for a gauge.
func (b *Server) Count() float64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return float64(b.open)
}

// Serve answers the lines of a request, and writes the whole response. It returns an error if that is not
// complete.
func (b *Server) Serve(ctx context.Context, request Request) (Outcome, error) {
	s := newStream(ctx, &b.config, b.lines, request)
	err := s.serve()
	return s.outcome, err
}
