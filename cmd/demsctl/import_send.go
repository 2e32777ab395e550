package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"

	"github.com/go-json-experiment/json"

	"dems"
	"dems/client"
	"dems/internal/importer"
	"dems/internal/sheet"
)

// stepQueue passes steps from the goroutine that sends them to the one that gets their answers. The
// batch bounds how many are on their way.
type stepQueue struct {
	mu        sync.Mutex
	steps     []importer.Step // that were sent, and between them those that are refused without that
	unchanged int             // rows that were not sent, since the last take
	err       error           // of the plan
}

// commands returns the commands of the steps that change something.
func (q *stepQueue) commands(plan *importer.Plan) iter.Seq[dems.Command] {
	return func(yield func(dems.Command) bool) {
		for step, err := range plan.Steps() {
			q.put(step, err)

			isSent := !step.Unchanged && step.Refusal == nil
			if err != nil || isSent && !yield(step.Command) {
				return
			}
		}
	}
}

func (q *stepQueue) put(step importer.Step, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	switch {
	case err != nil:
		q.err = err
	case step.Unchanged:
		q.unchanged += step.Rows()
	default:
		q.steps = append(q.steps, step)
	}
}

// take returns the oldest step without an answer, if there is one. It reports those before it that were not sent.
func (q *stepQueue) take(report *importReport) (importer.Step, error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	report.Unchanged, q.unchanged = report.Unchanged+q.unchanged, 0
	for len(q.steps) > 0 {
		step := q.steps[0]
		q.steps = q.steps[1:]
		if step.Refusal == nil {
			return step, nil
		}

		if err := report.refuse(step, step.Refusal.Code.String(), step.Refusal.Detail); err != nil {
			return step, err
		}
	}
	return importer.Step{}, q.err
}

// send adds the new types, and does the steps through one batch stream. Rows of tables get fresh keys: an old
// key would replay a booking that was cancelled since.
func (j *importJob) send(ctx context.Context) error {
	for _, added := range j.plan.NewTypes() {
		if _, err := j.cluster.api.AddType(ctx, added.Name, added.Label); err != nil {
			return j.interrupted(sheet.Place{}, err)
		}
		j.report.types = append(j.report.types, added)
	}

	var queue stepQueue
	for answer, err := range j.cluster.api.Batch(ctx, queue.commands(j.plan)) {
		step, failure := queue.take(j.report)
		if err = cmp.Or(err, failure); err == nil {
			err = j.count(step, &answer)
		}
		if err != nil {
			return j.interrupted(step.Place, err)
		}

		j.meter.update(j.report.Total(), j.file.Rows)
	}

	_, err := queue.take(j.report)
	if err != nil && ctx.Err() != nil {
		return j.interrupted(sheet.Place{}, &client.Error{Code: dems.Unavailable, Detail: "Interrupted.", Err: err})
	}
	return err
}

// count enters an answer into the report. It returns an error if the outcome is not known.
func (j *importJob) count(step importer.Step, answer *client.BatchAnswer) error {
	switch refusal := answer.Err; {
	case refusal == nil && answer.Replayed && step.Command.Key != "":
		j.report.Unchanged++
	case refusal == nil:
		var body struct {
			Outcome dems.Outcome `json:"outcome"`
		}
		_ = json.Unmarshal(answer.Body, &body) // an outcome of a newer cluster counts as done
		j.report.Done(body.Outcome, step.Rows())
	case refusal.Code == dems.AlreadyBooked && step.Unasked:
		j.report.Unchanged++
	case exitStatus(refusal) > exitUsage:
		return refusal
	default:
		return j.report.refuse(step, refusal.CodeName(), step.Explain(refusal.Code, refusal.Detail, refusal.Item))
	}
	return nil
}

// interrupted adds to an error where the import stopped, and how to go on.
func (j *importJob) interrupted(at sheet.Place, err error) error {
	failed, ok := errors.AsType[*client.Error](err)
	if !ok || exitStatus(err) <= exitUsage {
		return err
	}

	advice := "The same command does the rest."
	if j.file.Format == sheet.NDJSON {
		advice = "The lines before it are answered. Only lines with their own keys can be sent again safely."
	}
	if at != (sheet.Place{}) {
		advice = fmt.Sprintf("The import stopped at %s. %s", at, advice)
	}

	explained := *failed
	explained.Key = "" // import takes no key
	if failed.Code == dems.Indeterminate {
		explained.Detail = "Some rows got no answer, and may have been done."
	}
	explained.Detail += " " + advice
	return &explained
}

// preview reports the steps without doing them.
func (j *importJob) preview() error {
	j.report.types = j.plan.NewTypes()

	for step, err := range j.plan.Steps() {
		switch {
		case err != nil:
		case step.Unchanged:
			j.report.Unchanged += step.Rows()
		case step.Refusal != nil:
			err = j.report.refuse(step, step.Refusal.Code.String(), step.Refusal.Detail)
		default:
			err = j.report.announce(step)
		}

		if err != nil {
			return err
		}
	}
	return nil
}
