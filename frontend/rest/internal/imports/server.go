package imports

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"time"
	"unicode"
	"unicode/utf8"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/admission"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/batch"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
	"dems/internal/program/pace"
)

// Cluster is what imports need of a cluster.
type Cluster interface {
	batch.Cluster
	Read(ctx context.Context, command dems.Command) (frontend.Reply, error)
	Contacts(ctx context.Context, search cluster.ContactSearch) (cluster.FoundContacts, frontend.Reply, error)
	Guests(ctx context.Context, search cluster.GuestSearch) (cluster.GuestPage, error)
	Changes(ctx context.Context, query frontend.ChangesQuery) (frontend.ChangePage, error)
	Export(ctx context.Context, city dems.City, begin func(frontend.Export) (io.Writer, error)) error
}

// Config is what imports need. All fields are required.
type Config struct {
	Cluster Cluster
	Adviser batch.Adviser
	Names   api.Names
	// Describe returns the cluster's current cities, types and time zones.
	Describe func(ctx context.Context) (dems.Catalogue, error)
	Deadline time.Duration    // of each call to the cluster
	Running  context.Context  // ends when a shutdown can no longer wait for imports
	Now      func() time.Time // stamps commands
	// Requests returns how many requests the front end has received. While that number is increasing, processing a file
	// pauses regularly, to leave most of the processor time to other requests.
	Requests func() uint64
	// InProgress returns the number of requests in progress.
	InProgress func() float64
	// SendsMail reports whether guests get email.
	SendsMail func(ctx context.Context) (bool, error)
	// ContactChanged is called for each contact that may have been written.
	ContactChanged func(customer dems.UserID)
}

// Request is a file with its options.
type Request struct {
	User  dems.UserID
	Pass  *admission.Pass
	File  []byte
	Query url.Values
	// Verify returns an error once the manager's token is no longer valid.
	Verify func(context.Context) error
	// Audit is called for each contact that is read or changed, perhaps repeatedly, but never concurrently.
	Audit func(verb string, customer dems.UserID)
}

// Server previews and imports files. It is safe for concurrent use.
type Server struct {
	config  Config
	garbage collector
}

// NewServer returns a Server.
func NewServer(config Config) *Server {
	return &Server{config: config, garbage: collector{inProgress: config.InProgress}}
}

// Preview reads a file and compares it with the cluster. It changes nothing.
func (s *Server) Preview(ctx context.Context, request Request) (preview *Preview, err error) {
	err = s.withPlan(ctx, &request, func(ctx context.Context, j *job) error {
		preview, err = j.preview(ctx)
		return err
	})
	return preview, err
}

// Import makes the changes that a preview has shown. If it would make any other changes, it fails with
// PreconditionFailed.
func (s *Server) Import(ctx context.Context, request Request) (summary *Summary, err error) {
	shown, err := parseToken(request.Query.Get(planParameter))
	if err != nil {
		return nil, err
	}
	if shown.input != inputDigest(request.User, request.Query, request.File) {
		return nil, dems.Errorf(dems.PreconditionFailed,
			"The file, the options or the user differ from those of the preview. Request a new preview.")
	}

	err = s.withPlan(ctx, &request, func(ctx context.Context, j *job) error {
		if err := j.check(shown); err != nil {
			return err
		}

		summary, err = j.send(ctx, shown)
		return err
	})
	return summary, err
}

// job is a file that was compared with the cluster. Its plan is the list of changes that importing the file would make,
// and is unrelated to seating plans.
type job struct {
	request *Request
	session *session
	file    *sheet.File
	plan    *importer.Plan

	unopened *FileReport // replaces file and plan while the file's encoding is unknown
}

// withPlan reads the file and compares it with the cluster, within the limits of inTurn, and then calls use with the
// result. The context passed to use expires with planTimeout.
func (s *Server) withPlan(ctx context.Context, request *Request, use func(context.Context, *job) error) error {
	var options importer.Options
	if err := parseOptions(request.Query, PreviewParameters, options.Set); err != nil {
		return err
	}

	return s.inTurn(ctx, request, func(ctx context.Context, limits sheet.Limits) (err error) {
		j := &job{request: request, session: &session{config: &s.config, user: request.User, verify: request.Verify, audit: request.Audit}}
		j.file, err = limits.OpenBytes(ctx, request.File, request.Query.Get(nameParameter),
			request.Query.Get(sheetParameter), &options.Options)
		if j.unopened = askEncoding(err); j.unopened != nil {
			return use(ctx, j)
		}
		if err != nil {
			return fileError{err}
		}
		defer j.file.Close()

		if err := j.prepare(ctx, options); err != nil {
			return err
		}
		return use(ctx, j)
	})
}

// inTurn waits until admission.Imports admits request, and then calls work with the limits for files and a context that
// expires after planTimeout. It converts the error for the client.
func (s *Server) inTurn(ctx context.Context, request *Request, work func(context.Context, sheet.Limits) error) error {
	return request.Pass.During(ctx, admission.Imports, func() error {
		defer s.garbage.watch()()

		ctx, cancel := context.WithTimeoutCause(ctx, planTimeout, errPlanTime)
		defer cancel()
		defer context.AfterFunc(s.config.Running, cancel)()

		limits := fileLimits
		limits.Pause = pace.New(s.config.Requests).Pause
		return explain(ctx, work(ctx, limits))
	})
}

// prepare compares the file with the cluster, and sets j.plan.
func (j *job) prepare(ctx context.Context, options importer.Options) (err error) {
	if err := options.CheckFormat(j.file.Format); err != nil {
		return fileError{err}
	}
	if err := j.file.CheckColumns(&options.Options); err != nil {
		return fileError{err}
	}

	config := j.session.config
	timely, cancel := context.WithTimeout(ctx, config.Deadline)
	defer cancel()

	if err := j.request.Verify(timely); err != nil {
		return err
	}
	options.Catalogue, err = config.Describe(timely)
	if err != nil {
		return err
	}

	options.User = j.session.user
	options.CityNamed = sheet.CityFinder(options.Catalogue.Cities)
	options.Today = config.Now()
	options.MaxEvents = maxEvents
	options.MaxEventsOfDay = maxEventsOfDay
	options.MaxKeptBytes = maxKeptBytes
	if options.SendsMail, err = config.SendsMail(timely); err != nil {
		return err
	}
	options.DryRun = true // also for an import, so that it skips the rows that its preview showed as rejected
	j.session.checker = &batch.Checker{By: options.User, Known: options.Catalogue, Names: config.Names}

	j.plan, err = importer.Prepare(ctx, j.file, options, j.session)
	return err
}

func (j *job) preview(ctx context.Context) (*Preview, error) {
	if j.unopened != nil {
		return &Preview{FileReport: *j.unopened}, nil
	}

	advice, err := j.plan.Advise(ctx, j.session)
	if err != nil {
		return nil, err
	}

	preview := describeFile(j.file, j.plan)
	preview.Advice, preview.Trial = advice.Flags, advice.Forecast
	preview.ask(advice.Questions)
	if j.plan.Blocked() {
		preview.Contacts = previewContacts(j.plan)
		return preview, nil
	}

	rows := newRecorder()
	rows.addContacts(j.plan)
	rows.addAccounts(j.plan)
	tally := j.plan.NewTally(rows)
	if err := j.plan.Preview(tally); err != nil {
		return nil, err
	}

	input := inputDigest(j.session.user, j.request.Query, j.request.File)
	preview.Plan = token{newNonce(), input, rows.stepsDigest(tally.Types)}.String()
	preview.Summary, preview.Changes = rows.summary(tally), rows.changes
	preview.FirstDate, preview.LastDate = rows.first, rows.last
	preview.Contacts = previewContacts(j.plan)
	preview.Mail, err = j.plan.Audience(ctx, j.session, tally)
	return preview, err
}

// check returns an error unless j.plan would send exactly the changes that the preview has listed. shown is that
// preview's token. It also accepts a plan that would send nothing, as after an earlier attempt that succeeded.
func (j *job) check(shown token) error {
	changed := dems.Errorf(dems.PreconditionFailed, "The cluster's data has changed since the preview, possibly because of an "+
		"earlier attempt at this import. This request changed nothing. Request a new preview to see what is left to import.")
	if j.unopened != nil || j.plan.Blocked() {
		return changed
	}
	if err := j.plan.KeepSteps(); err != nil {
		return err
	}

	rows := newRecorder()
	rows.addContacts(j.plan)
	rows.addAccounts(j.plan)
	tally := j.plan.NewTally(rows)
	if err := j.plan.Preview(tally); err != nil {
		return err
	}

	sendsNothing := rows.planned == 0 && len(tally.Types) == 0
	if !sendsNothing && rows.stepsDigest(tally.Types) != shown.steps {
		return changed
	}
	return nil
}

// send sends the plan's changes to the cluster. It continues even if the client disconnects, so that a lost connection
// doesn't leave the import half done.
func (j *job) send(ctx context.Context, shown token) (*Summary, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sendTimeout)
	defer cancel()
	defer context.AfterFunc(j.session.config.Running, cancel)()

	rows := newRecorder()
	tally := j.plan.NewTally(rows)
	j.session.keyPrefix = shown.keyPrefix()
	err := j.plan.Send(ctx, j.session, j.session.keyPrefix, tally)
	if err == nil {
		return new(rows.summary(tally)), nil
	}

	if !j.session.hasChanged {
		return nil, sendError{explain(context.Background(), err)}
	}
	return nil, sendError{dems.Errorf(dems.Indeterminate, "The import stopped after %d of %d rows, although a few more may have "+
		"been imported. Request a new preview to see what is left to import.", tally.Total(), j.file.Rows)}
}

var errPlanTime = sheet.Beyond("the file takes too long to read and compare: the limit is %v; split it", planTimeout)

// fileError marks an error in the file or its options. Its text is shown to the client.
type fileError struct{ error }

func (e fileError) Unwrap() error { return e.error }

// sendError marks an error from job.send, which is already in its final form. Sending isn't subject to planTimeout, so
// explain must not report that timeout instead.
type sendError struct{ error }

// explain converts err to the error for the client. Unless err is a sendError, nothing has been changed.
func explain(ctx context.Context, err error) error {
	if sending, ok := err.(sendError); ok {
		return sending.error
	}
	if err != nil && errors.Is(context.Cause(ctx), errPlanTime) {
		err = errPlanTime
	}

	_, isOfFile := err.(fileError)
	switch {
	case sheet.IsLimit(err):
		return dems.Errorf(dems.PayloadTooLarge, "%s %s", sentence(err), demsctlAdvice)
	case errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded):
		return &dems.Error{Code: dems.Unavailable}
	case isOfFile:
		return api.Malformed("%s", sentence(err))
	}
	return err
}

// sentence returns the text of err, capitalised and ending in a full stop.
func sentence(err error) string {
	text := sheet.Cut(err.Error(), maxSentence)
	first, size := utf8.DecodeRuneInString(text)
	return fmt.Sprintf("%c%s.", unicode.ToUpper(first), text[size:])
}
