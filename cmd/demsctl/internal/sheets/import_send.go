package sheets

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"iter"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/importing/importer"
	"dems/internal/importing/sheet"
)

// importSender sends the commands of a plan through one batch stream.
type importSender struct {
	api      *client.Client
	answered func() // is called after each reply
}

// AddType implements importer.Sender.
func (s importSender) AddType(ctx context.Context, added dems.NamedType) error {
	_, err := s.api.AddType(ctx, added.Name, added.Label)
	return err
}

// Send implements importer.Sender.
func (s importSender) Send(ctx context.Context, commands iter.Seq[dems.Command]) iter.Seq2[importer.Reply, error] {
	return func(yield func(importer.Reply, error) bool) {
		for answer, err := range s.api.Batch(ctx, commands) {
			if err == nil && answer.Err != nil && cli.ExitStatus(answer.Err) > cli.ExitUsage {
				err = answer.Err
			}

			if !yield(replyOf(&answer), err) {
				return
			}
			s.answered()
		}
	}
}

func replyOf(answer *client.BatchAnswer) importer.Reply {
	if refusal := answer.Err; refusal != nil {
		return importer.Reply{
			Code: refusal.Code, CodeName: refusal.CodeName(), Detail: refusal.Detail, Item: refusal.Item, Places: refusal.Places,
		}
	}

	var body struct {
		Outcome dems.Outcome `json:"outcome"`
	}
	_ = json.Unmarshal(answer.Body, &body) // an outcome of a newer cluster counts as done
	return importer.Reply{Outcome: body.Outcome, Replayed: answer.Replayed}
}

// send carries out the import plan. Client.Batch generates idempotency keys for the steps that have none.
func (j *importJob) send(ctx context.Context) error {
	tally := j.report.tally
	sender := importSender{api: j.cluster.api, answered: func() { j.meter.update(tally.Total(), j.file.Rows) }}

	err := asRejection(j.plan.Send(ctx, sender, "", tally))
	if _, answered := errors.AsType[*client.Error](err); err != nil && !answered && ctx.Err() != nil {
		err = &client.Error{Code: dems.Unavailable, Detail: "Interrupted.", Err: err}
	}
	return j.interrupted(tally.Stopped, err)
}

// interrupted extends a temporary error with the row at which the import stopped, and with advice on how to continue.
func (j *importJob) interrupted(at sheet.Location, err error) error {
	failed, ok := errors.AsType[*client.Error](err)
	if !ok || cli.ExitStatus(err) <= cli.ExitUsage {
		return err
	}

	advice := "Run the same command again to import the rest."
	if j.file.Format == sheet.NDJSON {
		advice = "The lines before it were processed. Only lines that have their own idempotency keys can safely " +
			"be sent again."
	}
	if at != (sheet.Location{}) {
		advice = fmt.Sprintf("The import stopped at %s. %s", at, advice)
	}

	explained := *failed
	explained.Key = "" // import has no --idempotency-key, so don't advise using it
	if failed.Code == dems.Indeterminate {
		explained.Detail = "Some rows got no response, and may have been imported."
	}
	explained.Detail += " " + advice
	return &explained
}
