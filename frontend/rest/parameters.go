package rest

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"

	"dems"
	"dems/frontend/rest/internal/api"
	"dems/internal/field"
	"dems/internal/program/input"
)

// operationRoute builds the route for op from the table of operations.
func operationRoute(op dems.Op) route {
	described := op.Describe()

	// Accept every role that has a user ID. The nodes check whether the role may perform op, and record a rejection in
	// the city log.
	r := route{method: described.Method, path: described.Path, may: people, op: op, large: described.Large}

	locations := op.Locations()
	for p := range locations.Query.All() {
		r.parameters = append(r.parameters, p.String())
	}
	if op == dems.GetBookingSchedule {
		r.parameters = scheduleParameters
	}
	if locations.Body != 0 {
		body := bodyType(locations.Body)
		r.body = func() any { return reflect.New(body).Interface() }
		r.mayLackBody = op == dems.AddType || op == dems.ReplaceTicket
	}
	return r
}

// bodyType returns a struct type with a field for each parameter in set, in the set's order. This lets decodeBody
// decode the body of any operation, and reject the parameters of other operations as unknown fields.
func bodyType(set dems.ParameterSet) reflect.Type {
	var fields []reflect.StructField
	for p := range set.All() {
		member := reflect.StructField{
			Name: fmt.Sprintf("Parameter%d", p),
			Type: fieldType(p),
			Tag:  reflect.StructTag(fmt.Sprintf("json:%q", p)),
		}
		fields = append(fields, member)
	}
	return reflect.StructOf(fields)
}

// fieldType returns the Go type into which the body parameter p is decoded.
func fieldType(p dems.Parameter) reflect.Type {
	isDetail := field.Of(p) != nil

	switch {
	case isDetail && p.IsNumber(), p == dems.ParamCapacity:
		return reflect.TypeFor[detail[number]]()
	case isDetail && p.IsValue(), p == dems.ParamDrawing:
		return reflect.TypeFor[detail[value]]()
	case isDetail, p == dems.ParamTicketType:
		return reflect.TypeFor[detail[string]]()
	case p.IsNumber():
		return reflect.TypeFor[number]()
	case api.IsFlag(p):
		return reflect.TypeFor[bool]()
	case p == dems.ParamCustomerID, p == dems.ParamOrderID:
		// A pointer distinguishes an empty value from an omitted one. When a ticket is transferred, an empty recipient
		// must not be mistaken for no recipient.
		return reflect.TypeFor[*string]()
	case p.IsValue():
		return reflect.TypeFor[value]()
	}
	return reflect.TypeFor[string]()
}

// operation collects the operation's parameters from the path, query, headers and body. It doesn't validate them.
func (x *exchange) operation() dems.Request {
	op := x.route.op
	request := dems.Request{Op: op.String(), By: x.by}
	if op.Mutates() {
		request.Key, request.KeyGiven = x.key()
	}

	locations := op.Locations()
	for p := range locations.Path.All() {
		*request.Field(p) = x.variables[p.String()]
	}
	for p := range locations.Query.All() {
		*request.Field(p) = x.parameter(p.String())
	}
	for p := range locations.Header.All() {
		*request.Field(p) = x.precondition(preconditionHeaders[p])
	}
	request.IfMatch, _ = api.ReadIfMatch(request.IfMatch)

	readFields(&request, x.body, locations.Body)
	return request
}

// readFields copies the fields of body to request. body must point to a struct of the type bodyType(set).
func readFields(request *dems.Request, body any, set dems.ParameterSet) {
	index := 0
	for p := range set.All() {
		switch member := reflect.ValueOf(body).Elem().Field(index).Addr().Interface().(type) {
		case *string:
			*request.Field(p) = *member
		case **string:
			if *member != nil {
				request.Give(p, **member)
			}
		case *bool:
			if *member {
				*request.Field(p) = "true"
			}
		case *number:
			*request.Field(p) = member.text
		case *value:
			*request.Field(p) = member.text
		case clearable:
			if text, given := member.content(); given {
				if p == dems.ParamCapacity && text == "" {
					text = "null"
				}
				request.Give(p, text)
			}
		}
		index++
	}
}

// preconditionHeaders maps the parameters that are sent as headers to their header names.
var preconditionHeaders = map[dems.Parameter]string{
	dems.ParamIfMatch:     "If-Match",
	dems.ParamIfNoneMatch: "If-None-Match",
}

// writeConditions are the headers that make a write conditional. If-Modified-Since and If-Range are missing because
// HTTP defines them only for reads. The header "If" comes from WebDAV.
var writeConditions = [...]string{"If-Match", "If-None-Match", "If-Unmodified-Since", "If"}

// checkConditions rejects a write with a conditional header that its route doesn't support. Ignoring the header could
// overwrite the very data that the client wants to protect.
func (x *exchange) checkConditions() error {
	if x.route.method == http.MethodGet {
		return nil
	}

	for _, name := range writeConditions {
		if x.request.Header[name] != nil && !x.route.acceptsCondition(name) {
			return api.Malformed("This request cannot be made conditional with %s, so nothing was done. "+
				"Only PUT and DELETE requests for an event, an order or a contact accept If-Match and If-None-Match. "+
				"In a batch, use ifMatch and ifNoneMatch instead.", name)
		}
	}
	return nil
}

// acceptsCondition reports whether the route supports the conditional header called header.
func (r *route) acceptsCondition(header string) bool {
	if r.path == contactPath {
		return header == "If-Match" || header == "If-None-Match"
	}
	for p := range r.op.Locations().Header.All() {
		if preconditionHeaders[p] == header {
			return true
		}
	}
	return false
}

// precondition returns the value of the conditional header name. An empty header, for example from an unset variable in
// a script, must not make the request unconditional. It is therefore returned as ",", which no parser accepts.
func (x *exchange) precondition(name string) string {
	values := x.request.Header[name]
	if len(values) == 1 && input.Trim(values[0]) == "" {
		return ","
	}
	return strings.Join(values, ",")
}
