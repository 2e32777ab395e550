package rest

import (
	"fmt"
	"reflect"

	"dems"
)

// operationRoute returns the route that an operation's description gives it.
func operationRoute(op dems.Op) route {
	described := op.Describe()

	// The nodes tell customers from managers, after the syntax, and record the refusal in the city log.
	r := route{method: described.Method, path: described.Path, may: people, op: op, large: described.Large}

	places := op.Places()
	for p := range places.Query.All() {
		r.parameters = append(r.parameters, p.String())
	}
	if places.Body != 0 {
		body := bodyType(places.Body)
		r.body = func() any { return reflect.New(body).Interface() }
	}
	return r
}

// bodyType returns a struct type with a field for each parameter, in their order. So one decoder
// reads all bodies, and it refuses the parameters of other operations as unknown fields.
func bodyType(set dems.ParameterSet) reflect.Type {
	var fields []reflect.StructField
	for p := range set.All() {
		field := reflect.StructField{
			Name: fmt.Sprintf("Parameter%d", p),
			Type: reflect.TypeFor[string](),
			Tag:  reflect.StructTag(fmt.Sprintf("json:%q", p)),
		}
		if p.IsNumber() {
			field.Type = reflect.TypeFor[number]()
		}
		fields = append(fields, field)
	}
	return reflect.StructOf(fields)
}

// operation returns the operation that a request asks for, as the client wrote it.
func (x *exchange) operation() dems.Request {
	op := x.route.op
	request := dems.Request{Op: op.String(), By: x.by}
	if op.Mutates() {
		request.Key, request.KeyGiven = x.key()
	}

	places := op.Places()
	for p := range places.Path.All() {
		*request.Field(p) = x.variables[p.String()]
	}
	for p := range places.Query.All() {
		*request.Field(p) = x.parameter(p.String())
	}

	index := 0
	for p := range places.Body.All() {
		switch value := reflect.ValueOf(x.body).Elem().Field(index).Addr().Interface().(type) {
		case *string:
			*request.Field(p) = *value
		case *number:
			*request.Field(p) = value.text
		}
		index++
	}
	return request
}
