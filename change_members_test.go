package dems

import (
	"reflect"
	"slices"
	"testing"
)

func TestEveryFieldOfAChangeIsAMember(t *testing.T) {
	var c Change
	var held []any
	c.members(nil, nil, func(name string) bool {
		held = append(held, c.Member(name))
		return false
	})

	for field, value := range reflect.ValueOf(&c).Elem().Fields() {
		isHead := field.Name == "ID" || field.Name == "Command" || field.Name == "Timed"
		if !isHead && !slices.Contains(held, value.Addr().Interface()) {
			t.Errorf("Change.members lacks the field %s", field.Name)
		}
	}
}
