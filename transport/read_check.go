package transport

import (
	"context"
	"time"

	"dems/cluster"
)

var hintRPC = command("hint", hintFields, Handler.Hint)

// Hint tells the node that another node has returned a wrong result for a read.
func (r *Replica) Hint(ctx context.Context, hint cluster.Hint) error {
	_, err := hintRPC.ask(ctx, r, hint)
	return err
}

var sampleRPC = unary("sample", sampleRequestFields, sampleFields, Handler.Sample)

// Sample has the node execute a read, and returns the digest of its result.
func (r *Replica) Sample(ctx context.Context, request cluster.SampleRequest) (cluster.Sample, error) {
	return sampleRPC.ask(ctx, r, request)
}

var programRPC = unary("program", nothingFields, programFields,
	func(handler Handler, ctx context.Context, _ nothing) (cluster.Program, error) {
		return handler.Program(ctx)
	})

// Program returns the versions of DEMS and Go that the node runs.
func (r *Replica) Program(ctx context.Context) (cluster.Program, error) {
	return programRPC.ask(ctx, r, nothing{})
}

func hintFields(c *cluster.Codec, hint *cluster.Hint) {
	c.Node(&hint.Suspect.Node)
	c.Uint(&hint.Suspect.Number)
	checkedReadFields(c, &hint.Read)
}

func sampleRequestFields(c *cluster.Codec, request *cluster.SampleRequest) {
	checkedReadFields(c, &request.Read)
	c.Uint(&request.MinIndex)
	milliseconds(c, &request.Period)
	c.Check(request.Period >= time.Millisecond && request.Period <= maxPeriod, "a period that is out of range")
}

func checkedReadFields(c *cluster.Codec, read *cluster.Read) {
	cluster.Integer(c, &read.Kind, int(cluster.LastReadKind))
	switch read.Kind {
	case cluster.QueryRead:
		queryFields(c, &read.Query)
		queryOptionFields(c, &read.Query)
	case cluster.HistoryRead:
		c.Uints(&read.Known.Segment, &read.Known.Offset)
	case cluster.ExportRead:
		c.Fixed(read.Export.City[:])
		c.Uint(&read.Parts)
	case cluster.SegmentRead:
		c.Uints(&read.Segment.Number, &read.Segment.Bytes)
		c.Fixed(read.Segment.Digest[:])
	case cluster.EntriesRead:
		cluster.EntriesRequestFields(c, &read.Entries)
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
