package batch

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"dems"
	"dems/access"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/failurecount"
)

const (
	// MaxLineBytes is the size limit for most lines, excluding the line break.
	MaxLineBytes = api.MaxBodyBytes
	// lineHeadBytes is how far a line with a seating plan or blocked seats may exceed its api.BodyLimit. It allows for
	// the operation's name, the IDs and the idempotency key, which a single request sends outside its body.
	lineHeadBytes = 1 << 10
	// MaxAnswerBytes is how many bytes of answers are buffered for a client that isn't reading. Beyond that, the stream
	// pauses. It is enough for about 90,000 bookings.
	MaxAnswerBytes = 16 << 20
	// maxWaitingLines and maxWaitingBytes limit the lines that are read ahead while earlier ones are being executed.
	// They are enough to fill the largest log entry.
	maxWaitingLines = 2048
	maxWaitingBytes = 512 << 10
	// IdleTimeout is how long a stream may stay open while no line arrives and no answer is sent.
	IdleTimeout = 2 * time.Minute
	// ProxyTimeout is how long an HTTP/1.0 client may pause while sending its request. Such a client is assumed to be a
	// proxy that has buffered the whole request, so it has no reason to pause.
	ProxyTimeout = 5 * time.Second
)

// Cluster executes the lines of a stream.
type Cluster interface {
	DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error)
	Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error)
}

// Adviser provides error messages, so that a line gets the same message as a single request would.
type Adviser interface {
	AdviceFor(ctx context.Context, command *dems.Command, refusal *dems.Result) string
	DetailOf(failure *dems.Error) string
}

// Config is what streams need. All fields but Verify are required.
type Config struct {
	Cluster Cluster
	Adviser Adviser
	Names   api.Names
	// Verify returns an error once a token is no longer valid. Nil: authentication is off.
	Verify   func(token string) (access.Identity, error)
	Open     func() float64   // returns the number of open streams, for a metric
	Deadline time.Duration    // of each call to the cluster
	Running  context.Context  // ends when the server begins to shut down
	Now      func() time.Time // stamps commands
	Logger   *slog.Logger
}

// Request is a batch request whose headers have been checked.
type Request struct {
	HTTP     *http.Request
	Writer   http.ResponseWriter
	By       string // the user
	Token    string
	Pass     *admission.Pass
	Known    dems.Catalogue      // the cities and the types, as far as they are known
	Failures *failurecount.Route // counts the response to each line
}

// Outcome describes a stream that has ended, for the metrics and the audit trail.
type Outcome struct {
	Sent    int64     // bytes
	Code    dems.Code // of the answer that ended the stream early; OK if none did
	Failure error     // the cause of that answer
}

// Server serves batch streams, and counts their lines.
type Server struct {
	config Config
	lines  prometheus.Counter
}

// NewServer registers the metrics of streams, and returns their server.
func NewServer(config Config, registry *prometheus.Registry) *Server {
	b, with := &Server{config: config}, promauto.With(registry)
	b.lines = with.NewCounter(prometheus.CounterOpts{
		Name: "dems_frontend_stream_lines_total", Help: "Number of request lines in batch streams that the front end has " +
			"responded to.",
	})
	with.NewGaugeFunc(prometheus.GaugeOpts{Name: "dems_frontend_streams", Help: "Number of batch streams in progress."}, config.Open)
	return b
}

// Serve answers the lines of request, and writes the whole response. It returns an error if the response couldn't be
// completed.
func (b *Server) Serve(ctx context.Context, request Request) (Outcome, error) {
	s := newStream(ctx, &b.config, b.lines, request)
	err := s.serve()
	return s.outcome, err
}
