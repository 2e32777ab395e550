package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"

	"github.com/go-json-experiment/json"

	"dems"
	"dems/client"
	"dems/internal/feature"
	"dems/internal/sheet"
)

// stepQueue passes steps from the goroutine that sends them to the one that gets their answers. The
// batch bounds how many are on their way.
type stepQueue struct {
	mu        sync.Mutex
	sent      []sheet.Step
	unchanged int   // steps that were not sent, since the last take
	err       error // of the plan
}

// commands returns the commands of the steps that change something.
func (q *stepQueue) commands(plan *sheet.Plan) iter.Seq[dems.Command] {
	return func(yield func(dems.Command) bool) {
		for step, err := range plan.Steps() {
			q.put(step, err)
			if err != nil || !step.Unchanged && !yield(step.Command) {
				return
			}
		}
	}
}

func (q *stepQueue) put(step sheet.Step, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	switch {
	case err != nil:
		q.err = err
	case step.Unchanged:
		q.unchanged++
	default:
		q.sent = append(q.sent, step)
	}
}

// take returns the oldest step without an answer, if there is one, and the number of unchanged steps
// that the last call has not counted.
func (q *stepQueue) take() (step sheet.Step, unchanged int, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if len(q.sent) > 0 {
		step, q.sent = q.sent[0], q.sent[1:]
	}
	unchanged, q.unchanged = q.unchanged, 0
	return step, unchanged, q.err
}

// send does the steps through one batch stream. Rows of tables get fresh keys: an old key would replay
// a booking that was cancelled since.
func (j *importJob) send(ctx context.Context) error {
	var queue stepQueue

	for answer, err := range j.api.Batch(ctx, queue.commands(j.plan)) {
		step, unchanged, _ := queue.take()
		j.report.Unchanged += unchanged
		if err == nil {
			err = j.count(step, &answer)
		}
		if err != nil {
			return j.interrupted(step.Place, err)
		}

		j.meter.update(j.report.total(), j.file.Rows)
	}

	_, unchanged, err := queue.take()
	j.report.Unchanged += unchanged
	if err != nil && ctx.Err() != nil {
		return j.interrupted(sheet.Place{}, &client.Error{Code: dems.Unavailable, Detail: "Interrupted.", Err: err})
	}
	return err
}

// count enters an answer into the report. It returns an error if the outcome is not known.
func (j *importJob) count(step sheet.Step, answer *client.BatchAnswer) error {
	switch refusal := answer.Err; {
	case refusal == nil && answer.Replayed && step.Command.Key != "":
		j.report.Unchanged++
	case refusal == nil:
		var body struct {
			Outcome dems.Outcome `json:"outcome"`
		}
		_ = json.Unmarshal(answer.Body, &body) // an outcome of a newer cluster counts as done
		j.report.done(body.Outcome)
	case refusal.Code == dems.AlreadyBooked && step.Expected == dems.Booked:
		j.report.Unchanged++
	case exitStatus(refusal) > exitUsage:
		return refusal
	default:
		return j.report.refuse(step, refusal.CodeName(), refusal.Detail)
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

// preview reports the steps without doing them. Seats and monthly limits are judged only by a real run.
func (j *importJob) preview() error {
	created := make(map[dems.EventKey]bool)

	for step, err := range j.plan.Steps() {
		if err != nil {
			return err
		}

		event := step.Command.Event
		present, exists := j.present[event]
		if step.Expected == dems.Created && j.plan.Books(event) {
			created[event] = true
		}

		details := step.Command.Patch.Apply(present.Body().Details)
		refusal := dems.OK
		switch {
		case step.Unchanged:
			j.report.Unchanged++
			continue
		case j.needsUpgrade && feature.Has(step.Command.Level(), feature.BoxOffice):
			refusal = dems.UpgradeRequired
		case step.Expected == dems.Booked && !j.api.User().IsManager() && step.Command.Customer != j.api.User():
			refusal = dems.ForbiddenCustomer
		case step.Expected == dems.Created && !j.manages(event):
			refusal = dems.ForbiddenCity
		case step.Expected == dems.Booked && j.manages(event) && !exists && !created[event]:
			refusal = dems.EventNotFound
		case details.Validate() != nil: // the row's closes does not fit the event's opens, or the reverse
			refusal = dems.MalformedRequest
		case step.Command.Capacity != 0 && step.Command.Capacity < present.Booked+present.Held:
			refusal = dems.CapacityBelowBooked
		}

		if refusal != dems.OK {
			err = j.report.refuse(step, refusal.String(), step.Command.Advice(refusal))
		} else {
			err = j.report.announce(step, present)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
