package model

import (
	"testing"

	"dems"
)

func TestEveryOperationIsModelled(t *testing.T) {
	for _, op := range dems.Ops() {
		_, isModelled := rules[op]
		if !isModelled && op != dems.AddType { // the tests of fsm have the catalogue of types
			t.Errorf("the model lacks %s: add its row to rules in internal/oracle/model/rules.go", op)
		}
	}
}
