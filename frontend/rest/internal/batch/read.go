package batch

import (
	"io"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/harmless"
	"dems/internal/program/input"
)

// maxDiscardedBytes is how much of the request body is read and discarded after the stream has ended.
const maxDiscardedBytes = 64 << 20

// lineReader reads the lines of a stream, checks their syntax, and puts them into the inbox.
type lineReader struct {
	stream  *stream
	decoder lineDecoder
	names   streamNames
	longest int // the size limit for a line, which is higher if the user may upload seating plans
}

func newLineReader(s *stream) *lineReader {
	r := &lineReader{stream: s, names: streamNames{stream: s, known: s.request.Known}, longest: MaxLineBytes}
	if api.CheckPlanUploader(s.request.By) == nil {
		r.longest = dems.MaxPlanBytes + lineHeadBytes
	}
	return r
}

// run reads the request body to its end. If the stream ends early, it discards the rest, because some clients don't
// read the response until they have sent everything.
func (r *lineReader) run() {
	defer r.stream.mayRespond.Set()

	r.readLines()
	_, _ = io.CopyN(io.Discard, r.stream, maxDiscardedBytes)
}

// readLines reads lines until the request or the stream ends.
func (r *lineReader) readLines() {
	text := input.NewLines(r.stream, r.longest)
	for r.stream.open.Err() == nil {
		data, number, err := text.Next()
		if err == io.EOF {
			r.stream.inbox.close()
			return
		}

		l, command := line{number: number}, dems.Command{}
		if err != nil {
			l.err = harmless.Mark(dems.Errorf(dems.Unavailable,
				"The request was interrupted. Resend this line and all the lines after it."))
		} else {
			command, l.browse, l.err = r.parse(data)
		}

		if command.Op == dems.AddType {
			r.names.expectType(number)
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

// parse parses the line data. It returns either a command or, for browseEvents, a Browse.
func (r *lineReader) parse(data []byte) (dems.Command, *dems.Browse, error) {
	request, err := r.decode(data)
	if err != nil {
		return dems.Command{}, nil, err
	}
	request.By = r.stream.request.By

	if request.Op == browseName {
		browse, err := api.ParseBrowse(r.stream.open, &r.names.known, &r.names, request)
		return dems.Command{}, &browse, err
	}

	if request.Op == dems.PutPlan.String() {
		command, err := r.parsePlan(request)
		return command, nil, err
	}

	command, err := api.Parse(r.stream.open, &r.names.known, &r.names, request)
	return command, nil, err
}

var errLongLine = dems.Errorf(dems.PayloadTooLarge,
	"A line can have at most %d bytes, or %d with blocked seats, or %d with a seating plan. Send one operation per line.",
	MaxLineBytes, api.LargestBody(dems.AddEvent), api.LargestBody(dems.PutPlan))

// decode returns the operation of a line, unless the line is too long for that operation.
func (r *lineReader) decode(data []byte) (*dems.Request, error) {
	request, err := r.decoder.decode(data)
	if len(data) <= MaxLineBytes {
		return request, err
	}
	if err != nil || len(data) > r.longest {
		return nil, errLongLine
	}

	op, _ := dems.ParseOp(request.Op)
	// Only a line whose operation allows a larger body than usual may exceed MaxLineBytes.
	if limit := api.BodyLimit(op, data); limit == MaxLineBytes || len(data) > limit+lineHeadBytes {
		return nil, errLongLine
	}
	return request, nil
}

// parsePlan parses a request to upload a seating plan. That is expensive, so the time counts towards throttling the
// caller; see admission.Pass.Resume.
func (r *lineReader) parsePlan(request *dems.Request) (dems.Command, error) {
	if err := api.CheckPlanUploader(request.By); err != nil {
		return dems.Command{}, err
	}

	pass := r.stream.request.Pass.ForLines()
	if err := pass.Resume(r.stream.open); err != nil {
		return dems.Command{}, err
	}
	defer pass.Close()

	return api.Parse(r.stream.open, &r.names.known, &r.names, request)
}
