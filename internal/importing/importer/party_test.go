package importer

import (
	"context"
	"encoding/json/v2"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/internal/importing/sheet"
)

// withOrder is a cluster that has the order "old".
type withOrder struct{ *model }

func (c withOrder) Ask(_ context.Context, questions []dems.Command, found func(*dems.Command, *Answer)) error {
	const body = `{"order":{"state":"booked","revision":7,"items":[{"eventType":"seminar","eventID":"TORM040331","seats":1}]}}`

	var answer Answer
	c.must(json.Unmarshal([]byte(body), &answer))
	for _, question := range questions {
		if question.OrderID == "old" {
			found(&question, &answer)
		}
	}
	return nil
}

func TestOrderIsPutOnceAndOnlyAsItWasRead(t *testing.T) {
	const table = "eventID,customerID,orderID\nTORM050331,TORC0001,old\nTORM050331,TORC0002,new\nTORM060331,TORC0001,old"

	m := newModel(t)
	file, err := sheet.Open(t.Context(), strings.NewReader(table), "", "")
	m.must(err)
	plan, err := Prepare(t.Context(), file, m.plan(table, "type=seminar").options, withOrder{m})
	m.must(err)

	var got []dems.Precondition
	for step, err := range plan.Steps() {
		m.must(err)
		got = append(got, step.Command.If)
		if detail := step.Explain(dems.PreconditionFailed, "", nil); !strings.Contains(detail, "after the import read it") {
			t.Errorf("the refusal says %q", detail)
		}
	}
	if want := []dems.Precondition{{Revision: 7}, {Absent: true}}; !slices.Equal(got, want) {
		t.Errorf("got the conditions %v, want %v", got, want)
	}
}
