package rest

import (
	"context"
	"io"
	"slices"

	"dems"
	"dems/internal/input"
)

// maxDiscardedBytes is how much of a request is read after its stream has ended.
const maxDiscardedBytes = 64 << 20

// lineReader reads the lines of a stream, checks their syntax, and puts them into the inbox.
type lineReader struct {
	*batchStream
	decoder lineDecoder
	cities  dems.Cities
	freshAt int64 // the value of reads when the nodes were last asked for their cities
}

func newLineReader(s *batchStream, cities dems.Cities) *lineReader {
	return &lineReader{batchStream: s, cities: cities}
}

// run reads the request to its end. Once the stream has ended it discards the rest, because a client
// may read no answer before it has sent everything.
func (r *lineReader) run() {
	defer r.mayRespond.Set()

	r.readLines()
	_, _ = io.CopyN(io.Discard, r.batchStream, maxDiscardedBytes)
}

// readLines reads lines until the request or the stream ends.
func (r *lineReader) readLines() {
	text := input.NewLines(r.batchStream, maxLineBytes)
	for r.open.Err() == nil {
		data, number, err := text.Next()
		if err == io.EOF {
			r.inbox.close()
			return
		}

		l, command := line{number: number}, dems.Command{}
		if err != nil {
			l.err = dems.Errorf(dems.Unavailable, "The request broke off; send the lines from this one on again.")
		} else {
			command, l.browse, l.err = r.parse(data)
		}

		r.progress.Add(1)
		if l.err == nil && l.browse == nil {
			r.inbox.put(r.open, l, &command, len(data))
		} else {
			r.inbox.put(r.open, l, nil, 0)
		}
		if endsStream(l.err) {
			return
		}
	}
}

// parse checks the syntax of a line. It returns a command, or what to browse.
func (r *lineReader) parse(data []byte) (dems.Command, *dems.Browse, error) {
	if len(data) > maxLineBytes {
		return dems.Command{}, nil, dems.Errorf(dems.PayloadTooLarge,
			"A line has at most %d bytes; send one operation a line.", maxLineBytes)
	}

	request, err := r.decoder.decode(data)
	if err != nil {
		return dems.Command{}, nil, err
	}
	request.By = r.exchange.by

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
		if err := r.learn(citiesOf(op, *request)...); err != nil {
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
	if r.freshAt == r.reads.Load() || !slices.ContainsFunc(wanted, isMissing) {
		return nil
	}

	ctx, cancel := context.WithTimeout(r.open, r.handler.config.Deadline)
	defer cancel()
	cities, err := r.handler.cities(ctx, wanted...)
	if err != nil {
		return err
	}

	r.cities = cities
	if slices.ContainsFunc(wanted, isMissing) { // otherwise the nodes may not have been asked
		r.freshAt = r.reads.Load()
	}
	return nil
}
