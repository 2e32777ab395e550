package dems

import (
	"reflect"
	"slices"
	"testing"
)

func TestEveryFieldOfAChangeIsAMember(t *testing.T) {
	var c Change
	members := c.members()

	for field, value := range reflect.ValueOf(&c).Elem().Fields() {
		isHead := field.Name == "ID" || field.Name == "Command" || field.Name == "Timed"
		holdsIt := func(member changeMember) bool { return member.field == value.Addr().Interface() }
		if !isHead && !slices.ContainsFunc(members[:], holdsIt) {
			t.Errorf("Change.members lacks the field %s", field.Name)
		}
	}
}
