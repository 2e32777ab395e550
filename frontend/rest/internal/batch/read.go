package batch

import (
	"context"
	"io"
	"slices"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/input"
)

// maxDiscardedBytes is how much of a request is read after its stream has ended.
const maxDiscardedBytes = 64 << 20

// lineReader reads the lines of a stream, checks their syntax, and puts them into the inbox.
type lineReader struct {
	stream  *stream
	decoder lineDecoder
	cities  dems.Cities
	freshAt int64 // the value of reads when the nodes were last asked for their cities
}

func newLineReader(s *stream) *lineReader {
	return &lineReader{stream: s, cities: s.request.Cities}
}

// run reads the request to its end. Once the stream has ended it discards the rest, because a client
// may read no answer before it has sent everything.
func (r *lineReader) run() {
	defer r.stream.mayRespond.Set()

	r.readLines()
	_, _ = io.CopyN(io.Discard, r.stream, maxDiscardedBytes)
}

// readLines reads lines until the request or the stream ends.
func (r *lineReader) readLines() {
	text := input.NewLines(r.stream, MaxLineBytes)
	for r.stream.open.Err() == nil {
		data, number, err := text.Next()
		if err == io.EOF {
			r.stream.inbox.close()
			return
		}

		l, command := line{number: number}, dems.Command{}
		if err != nil {
			l.err = dems.Errorf(dems.Unavailable, "The request broke off; send the lines from this one on again.")
		} else {
			command, l.browse, l.err = r.parse(data)
		}

		r.stream.progress.Add(1)
		if l.err == nil && l.browse == nil {
			r.stream.inbox.put(r.stream.open, l, &command, len(data))
		} else {
			r.stream.inbox.put(r.stream.open, l, nil, 0)
		}
		if endsStream(l.err) {
			return
		}
	}
}

// parse checks the syntax of a line. It returns a command, or what to browse.
func (r *lineReader) parse(data []byte) (dems.Command, *dems.Browse, error) {
	if len(data) > MaxLineBytes {
		return dems.Command{}, nil, dems.Errorf(dems.PayloadTooLarge,
			"A line has at most %d bytes; send one operation a line.", MaxLineBytes)
	}

	request, err := r.decoder.decode(data)
	if err != nil {
		return dems.Command{}, nil, err
	}
	request.By = r.stream.request.By

	if request.Op == browseName {
		city, _ := dems.ParseCity(request.City) // ParseBrowse refuses a malformed one
		if err := r.learn(city); err != nil {
			return dems.Command{}, nil, err
		}
		browse, err := r.cities.ParseBrowse(*request)
		return dems.Command{}, &browse, err
	}

	command, err := r.cities.Parse(*request)
	if code := dems.CodeOf(err); code == dems.InvalidUserID || code == dems.InvalidEventID {
		op, _ := dems.ParseOp(request.Op)
		if err := r.learn(api.CitiesOf(op, *request)...); err != nil {
			return dems.Command{}, nil, err
		}
		command, err = r.cities.Parse(*request)
	}
	return command, nil, err
}

// learn makes sure that a wanted city is unknown only if the cluster did not have it when the line
// arrived. All lines that arrived together share one read, so a file of wrong cities is not slow.
func (r *lineReader) learn(wanted ...dems.City) error {
	isMissing := func(city dems.City) bool { return city.Valid() && !r.cities.Has(city) }
	if r.freshAt == r.stream.reads.Load() || !slices.ContainsFunc(wanted, isMissing) {
		return nil
	}

	ctx, cancel := context.WithTimeout(r.stream.open, r.stream.config.Deadline)
	defer cancel()
	cities, err := r.stream.config.Cities(ctx, wanted...)
	if err != nil {
		return err
	}

	r.cities = cities
	if slices.ContainsFunc(wanted, isMissing) { // otherwise the nodes may not have been asked
		r.freshAt = r.stream.reads.Load()
	}
	return nil
}
