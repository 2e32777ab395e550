package dems_test

import (
	"testing"

	"dems"
	"dems/cluster"
	"dems/test/draw"
)

// This test needs ChangeDescription. The others that use only exported names are in test/domain.
func TestIncompleteOperationDoesNotExist(t *testing.T) {
	for field, forget := range map[string]func(*dems.Description){
		"Name":       func(d *dems.Description) { d.Name = "" },
		"Permission": func(d *dems.Description) { d.Permission = 0 },
		"Effect":     func(d *dems.Description) { d.Effect = 0 },
		"Method":     func(d *dems.Description) { d.Method = "" },
		"Path":       func(d *dems.Description) { d.Path = "" },
	} {
		t.Run(field, func(t *testing.T) {
			request, command := draw.ExampleRequest(dems.BookEvent), draw.Example(t, dems.BookEvent)
			encoded := cluster.Append(nil, &command, cluster.CommandFields)
			dems.ChangeDescription(t, dems.BookEvent, forget)

			if _, err := draw.Cities.Parse(request); dems.CodeOf(err) != dems.MalformedRequest {
				t.Error("it is parsed")
			}
			if draw.Cities.Check(&command) != dems.MalformedRequest {
				t.Error("the state machine's check accepts it")
			}
			if draw.Cities.CheckParameters(&command) != dems.MalformedRequest {
				t.Error("the client's check accepts it")
			}

			_, err := cluster.Decode(encoded, "command", cluster.CommandFields)
			if err == nil {
				t.Error("it is decoded")
			}
		})
	}
}
