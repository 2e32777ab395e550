package transport

import (
	"context"
	"math"
	"time"

	"dems/cluster"
)

var timeWriteRPC = command("time write", entryFields, Handler.TimeWrite)

// TimeWrite has a follower relay entry to its leader, and returns when that follower has executed it. The follower
// complains about a leader that takes too long.
func (r *Replica) TimeWrite(ctx context.Context, entry []byte) error {
	_, err := timeWriteRPC.ask(ctx, r, entry)
	return err
}

var consultRPC = unary("consult", complaintFields, leaderReportFields, Handler.Consult)

// Consult returns the node's complaint about its leader, and the deposals that it knows. own is the caller's complaint.
func (r *Replica) Consult(ctx context.Context, own cluster.Complaint) (cluster.LeaderReport, error) {
	return consultRPC.ask(ctx, r, own)
}

var deposeRPC = command("depose", demandFields, Handler.Depose).withToken()

// Depose makes a follower complain about its leader, on behalf of the operator whose token is in ctx.
func (r *Replica) Depose(ctx context.Context, demand cluster.Demand) error {
	_, err := deposeRPC.ask(ctx, r, demand)
	return err
}

func complaintFields(c *cluster.Codec, complaint *cluster.Complaint) {
	c.AnyNode(&complaint.Against.Leader)
	c.Uint(&complaint.Against.Term)
	cluster.Byte(c, &complaint.Charge) // a later version may know more charges
}

func leaderReportFields(c *cluster.Codec, report *cluster.LeaderReport) {
	ageField(c, &report.Uptime)
	complaintFields(c, &report.Complaint)
	cluster.List(c, &report.Deposals, cluster.MaxDeposals, 5, func(c *cluster.Codec, deposal *cluster.Deposal) {
		complaintFields(c, &deposal.Complaint)
		cluster.Integer(c, &deposal.Outcome, int(cluster.ProvenFaulty))
		ageField(c, &deposal.Age)
	})
}

// ageField encodes or decodes a duration that may span years.
func ageField(c *cluster.Codec, age *time.Duration) {
	nanoseconds := uint64(*age)
	c.Uint(&nanoseconds)
	c.Check(nanoseconds <= math.MaxInt64, "a negative duration")
	if c.Reading() {
		*age = time.Duration(nanoseconds)
	}
}

func demandFields(c *cluster.Codec, demand *cluster.Demand) {
	suspicionFields(c, &demand.Against)
	c.AnyNode(&demand.Successor)
}
