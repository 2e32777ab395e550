package transport

import (
	"context"
	"time"

	"dems/cluster"
	"dems/internal/peer/replica"
	"dems/internal/stored/logfile"
)

var hintRPC = command("hint", hintFields, replica.Server.Hint)

// Hint tells the node that another node has returned a wrong result for a read.
func (r *Replica) Hint(ctx context.Context, hint replica.Hint) error {
	_, err := askReadChecker(ctx, r, hintRPC, hint)
	return err
}

var sampleRPC = unary("sample", sampleRequestFields, sampleFields, replica.Server.Sample)

// Sample has the node execute a read, and returns the digest of its result.
func (r *Replica) Sample(ctx context.Context, request replica.SampleRequest) (cluster.Sample, error) {
	return askReadChecker(ctx, r, sampleRPC, request)
}

var programRPC = unary("program", nothingFields, programFields,
	func(handler replica.Server, ctx context.Context, _ nothing) (cluster.Program, error) {
		return handler.Program(ctx)
	})

// Program returns the versions of DEMS and Go that the node runs.
func (r *Replica) Program(ctx context.Context) (cluster.Program, error) {
	return askReadChecker(ctx, r, programRPC, nothing{})
}

// askReadChecker calls p, and returns replica.ErrNoReadChecks if the node is too old for it.
func askReadChecker[Q, A any](ctx context.Context, r *Replica, p *procedure[Q, A], request Q) (A, error) {
	reply, err := p.ask(ctx, r, request)
	if isUnknownProcedure(err) {
		err = replica.ErrNoReadChecks
	}
	return reply, err
}

func hintFields(c *cluster.Codec, hint *replica.Hint) {
	c.Node(&hint.Suspect.Node)
	c.Uint(&hint.Suspect.Number)
	checkedReadFields(c, &hint.Read)
}

func sampleRequestFields(c *cluster.Codec, request *replica.SampleRequest) {
	checkedReadFields(c, &request.Read)
	c.Uint(&request.MinIndex)
	milliseconds(c, &request.Period)
	c.Check(request.Period >= time.Millisecond && request.Period <= maxPeriod, "a period that is out of range")
}

func checkedReadFields(c *cluster.Codec, read *replica.Read) {
	cluster.Integer(c, &read.Kind, int(replica.LastReadKind))
	switch read.Kind {
	case replica.QueryRead:
		queryFields(c, &read.Query)
		newerQueryFields(c, &read.Query)
	case replica.HistoryRead:
		c.Uints(&read.Known.Segment, &read.Known.Offset)
	case replica.ExportRead:
		c.Fixed(read.Export.City[:])
		c.Uint(&read.Parts)
	case replica.SegmentRead:
		c.Uints(&read.Segment.Number, &read.Segment.Bytes)
		c.Fixed(read.Segment.Digest[:])
	case replica.EntriesRead:
		logfile.RequestFields(c, &read.Entries)
	default:
		c.Check(false, "an unknown kind of read")
	}
}

func sampleFields(c *cluster.Codec, sample *cluster.Sample) {
	c.From(&sample.Voter.Node)
	c.Uints(&sample.Voter.Number, &sample.Index)
	c.Fixed(sample.Digest[:])
	programFields(c, &sample.Program)
}

func programFields(c *cluster.Codec, program *cluster.Program) {
	cluster.Text(c, &program.Version, cluster.MaxNameBytes)
	cluster.Text(c, &program.Go, cluster.MaxNameBytes)
	c.Check(isLine(program.Version) && isLine(program.Go), "a version that is no line of text")
}
