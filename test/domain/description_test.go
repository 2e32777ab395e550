package domain

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/internal/field"
	"dems/test/draw"
)

func TestEveryOperationIsDescribed(t *testing.T) {
	variable := regexp.MustCompile(`{\w+}`)
	routes := map[string]dems.Op{}

	for _, op := range dems.Ops() {
		if !op.Valid() {
			t.Errorf("operation %d (%s) needs a name, permission, effect, method and path in description.go", op, op)
			continue
		}

		d := op.Describe()
		parsed, _ := dems.ParseOp(d.Name)
		route := d.Method + " " + variable.ReplaceAllString(d.Path, "{}")
		inPath := op.Locations().Path
		needsLookup := d.Effect != dems.Reads && d.Effect != dems.Changes && op != dems.PutPlan // no operation reads plans
		namesCity := d.Parameters.Has(dems.ParamEventID) || d.Parameters.Has(dems.ParamPlanID)

		for rule, holds := range map[string]bool{
			"its name is its own":                      parsed == op,
			"its route is its own":                     routes[route] == 0,
			"its method is GET, PUT, POST or DELETE":   slices.Contains(methods, d.Method),
			"reads and only reads use GET":             (d.Method == "GET") == (d.Effect == dems.Reads),
			"its path names only its parameters":       strings.Count(d.Path, "{") == len(slices.Collect(inPath.All())),
			"only query and body are optional":         d.Optional&^d.Parameters == 0 && d.Optional&inPath == 0,
			"CustomerOrManager needs a customerID":     d.Permission != dems.CustomerOrManager || op.ForCustomer(),
			"ManagerOfCity needs an eventID or planID": !op.ForOwnCity() || namesCity,
			"Lookup is a read if it adds or removes":   needsLookup == (d.Lookup.Describe().Effect == dems.Reads),
			// PreviewRemoval is the last operation of 0.1.0.
			"its Level is above 1 unless 0.1.0 has it":  (d.Level > 1) == (op > dems.PreviewRemoval),
			"it has all parameters that its Lookup has": d.Lookup.Parameters()&^d.Parameters == 0,
		} {
			if !holds {
				t.Errorf("the description of %s breaks the rule: %s", op, rule)
			}
		}
		routes[route] = op
	}
}

var methods = []string{"GET", "PUT", "POST", "DELETE"}

// TestEveryParameterIsCarried follows each parameter from a request through the encoding of log
// entries into the JSON of logs and bodies, and into the address.
func TestEveryParameterIsCarried(t *testing.T) {
	for _, request := range extendedRequests() {
		parsed := mustParse(t, request)
		op := parsed.Op

		encoded := cluster.Append(nil, &parsed, cluster.CommandFields)
		command, err := cluster.Decode(encoded, op.String(), cluster.CommandFields)
		if err != nil {
			t.Fatal(err)
		}

		var members map[string]any
		object := command.AppendMembers([]byte(`{"op":0`), op.Parameters()) // AppendMembers begins with a comma
		if err := json.Unmarshal(append(object, '}'), &members); err != nil {
			t.Fatalf("%s: %s: %v", op, object, err)
		}

		path, query := op.Describe().Path, url.Values{}
		for p := range op.Parameters().All() {
			want, got := *request.Field(p), members[p.String()]
			// extendedRequests leaves these empty in some requests.
			if (selectsTickets(op, p) || p == dems.ParamCheckedIn || p == dems.ParamPassedAt) && want == "" && got == nil {
				continue
			}
			_, isNumber := got.(float64)
			// A list or object has several spellings, so it is compared by what it parses to.
			if _, isText := got.(string); p.IsValue() && !isText && parsesAlike(request, p, got) {
				got = want
			}
			if p.String() == "" || fmt.Sprint(got) != want || isNumber != p.IsNumber() {
				t.Errorf("%s: parameter %d (%s) is %q in the request and %#v in the log", op, p, p, want, got)
			}

			path = strings.Replace(path, "{"+p.String()+"}", want, 1)
			if op.Locations().Query.Has(p) {
				query.Set(p.String(), want)
			}
		}

		target, err := url.Parse(command.Target())
		if err != nil || target.Path != path || !reflect.DeepEqual(target.Query(), query) {
			t.Errorf("%s is sent to %s, want %s?%s", op, command.Target(), path, query.Encode())
		}
	}
}

// CommandBytes is an upper bound of a command's encoded size. Its fixed allowance would hide a short text that it
// forgets to count, so the test lengthens each text in turn, and expects the bound to grow.
func TestCommandBytesCountEveryText(t *testing.T) {
	for _, request := range extendedRequests() {
		command := mustParse(t, request)
		if size := len(cluster.Append(nil, &command, cluster.CommandFields)); size > cluster.CommandBytes(&command) {
			t.Errorf("%s has %d bytes, which is more than CommandBytes", command.Op, size)
		}

		for p := range command.Op.Parameters().All() {
			for _, text := range textsIn(reflect.ValueOf(command.Field(p))) {
				before := cluster.CommandBytes(&command)
				text.SetString(text.String() + "x")
				if cluster.CommandBytes(&command) <= before {
					t.Errorf("%s: CommandBytes does not count a text of the parameter %s", command.Op, p)
				}
			}
		}
	}
}

// textsIn returns the strings that a value has, at any depth.
func textsIn(value reflect.Value) (texts []reflect.Value) {
	switch value.Kind() {
	case reflect.String:
		return []reflect.Value{value}
	case reflect.Pointer:
		return textsIn(value.Elem())
	case reflect.Struct:
		for i := range value.NumField() {
			texts = append(texts, textsIn(value.Field(i))...)
		}
	case reflect.Slice:
		for i := range value.Len() {
			texts = append(texts, textsIn(value.Index(i))...)
		}
	}
	return texts
}

// parsesAlike reports whether a request gives the same command with a JSON value in place of a parameter.
func parsesAlike(request dems.Request, p dems.Parameter, value any) bool {
	want, _ := draw.Cities.Parse(request)
	text, _ := json.Marshal(value)
	request.Give(p, string(text))

	got, err := draw.Cities.Parse(request)
	return err == nil && reflect.DeepEqual(got, want)
}

// selectsTickets reports whether p is one of code, ticket and all, of which a check-in or check-out needs exactly one.
func selectsTickets(op dems.Op, p dems.Parameter) bool {
	return op.Parameters().Has(dems.ParamCode) && (p == dems.ParamCode || p == dems.ParamTicket || p == dems.ParamAll)
}

// extendedRequests returns a request with all parameters for each operation. For those that take a ticket code, it adds
// requests with a ticket number, or with all, instead.
func extendedRequests() (requests []dems.Request) {
	for _, op := range dems.Ops() {
		requests = append(requests, draw.ExtendedRequest(op))
		for p, text := range map[dems.Parameter]string{dems.ParamTicket: "812", dems.ParamAll: "true"} {
			if op.Parameters().Has(p) && selectsTickets(op, p) {
				scan := draw.ExtendedRequest(op)
				scan.Code, *scan.Field(p) = "", text
				if p == dems.ParamAll { // it concerns no single check-in
					scan.CheckedIn, scan.PassedAt = "", ""
				}
				requests = append(requests, scan)
			}
		}
	}
	return requests
}

func extended(t *testing.T, op dems.Op) dems.Command {
	t.Helper()
	return mustParse(t, draw.ExtendedRequest(op))
}

func mustParse(t *testing.T, request dems.Request) dems.Command {
	t.Helper()

	command, err := draw.Cities.Parse(request)
	if err != nil {
		t.Fatalf("the request for %s is refused: %v", request.Op, err)
	}
	return command
}

func TestEveryFieldOfACommandIsAParameter(t *testing.T) {
	// Time and Key are not parameters.
	set := map[string]bool{"Time": true, "Key": true, "Payload": true} // no client sends a payload
	automaticCapacity := draw.ExampleRequest(dems.AddEvent)
	automaticCapacity.Capacity = "null"
	for _, request := range append(extendedRequests(), automaticCapacity) {
		parsed := mustParse(t, request)
		for _, command := range []dems.Command{draw.Example(t, parsed.Op), parsed} {
			for field, value := range reflect.ValueOf(command).Fields() {
				set[field.Name] = set[field.Name] || !value.IsZero()
			}
		}
	}

	for name, isSet := range set {
		if !isSet {
			t.Errorf("no parameter of any operation sets Command.%s", name)
		}
	}
}

func TestEveryParameterOfAChangeIsReadBack(t *testing.T) {
	for _, request := range extendedRequests() {
		change := dems.Change{Command: mustParse(t, request)}
		text := change.AppendJSON(nil, nil)

		read, err := client.ParseChange(text)
		if again := read.AppendJSON(nil, nil); change.Op.Mutates() && string(again) != string(text) {
			t.Errorf("the client reads %s as %s (%v)", text, again, err)
		}
	}
}

// TestEveryFieldOfAResultIsCarried follows each field through the encoding, and into the body of some operation.
func TestEveryFieldOfAResultIsCarried(t *testing.T) {
	outsideBodies := []string{"Code", "Replayed", "Sequence", "New", "Item", "Map", "Captions"} // Result.Body need not show these
	// A value other than zero for each simple type. Fields of other types get theirs from random results.
	plain := map[string]any{
		"bool": true, "uint32": uint32(1), "uint64": uint64(1), "string": "play", "PlaceList": dems.PlaceList("/A/1"),
	}

	for f := range reflect.TypeFor[dems.Result]().Fields() {
		of := func(r *dems.Result) reflect.Value { return reflect.ValueOf(r).Elem().FieldByIndex(f.Index) }
		stored, shown := false, slices.Contains(outsideBodies, f.Name)

		for seed := 0; seed < 200 && (!stored || !shown); seed++ { // until a random result has the field
			with := rapid.Custom(draw.Result).Example(seed)
			without := with
			of(&without).SetZero()
			if value := plain[f.Type.Name()]; value != nil {
				of(&with).Set(reflect.ValueOf(value))
			}

			decoded, _ := cluster.DecodeResult(cluster.AppendResult(nil, &with))
			differs := func(op dems.Op) bool { return !reflect.DeepEqual(with.Body(op), without.Body(op)) }
			stored = stored || !of(&decoded).IsZero()
			shown = shown || slices.ContainsFunc(dems.Ops(), differs)
		}
		if !stored || !shown {
			t.Errorf("Result.%s: cluster.ResultFields keeps it: %t; Result.Body shows it: %t", f.Name, stored, shown)
		}
	}
}

func TestOnlyOptionalParametersMayBeLeftOut(t *testing.T) {
	for _, op := range dems.Ops() {
		for p := range op.Parameters().All() {
			request := draw.ExtendedRequest(op)
			*request.Field(p) = ""
			if p == dems.ParamCode {
				request.Ticket = "812" // without a code, a scan needs a ticket number
			}

			_, err := draw.Cities.Parse(request)
			if op.Describe().Optional.Has(p) != (err == nil) {
				t.Errorf("%s without %s: %v; Optional says otherwise", op, p, err)
			}
			if err != nil && !strings.Contains(err.Error(), p.String()) {
				t.Errorf("%s without %s: the error does not name it: %v", op, p, err)
			}
		}
	}
}

func TestEveryOperationIsInTheFormats(t *testing.T) {
	const page = "../../docs/internals/formats.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}

	for _, op := range dems.Ops() {
		if !strings.Contains(string(text), fmt.Sprintf(" %d %s", op, op)) {
			t.Errorf("%s lacks the operation %d %s", page, op, op)
		}
	}
}

func TestEveryDetailIsInTheFormats(t *testing.T) {
	const page = "../../docs/internals/formats.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}

	for n, row := range field.Table {
		if line := fmt.Sprintf("| %d | `%s` | %d |", n, row.Name, row.Level()); !strings.Contains(string(text), line) {
			t.Errorf("%s lacks the row %s", page, line)
		}
	}
}

func TestBookingIsHandledWithoutAllocation(t *testing.T) {
	request, buffer := draw.ExampleRequest(dems.BookEvent), make([]byte, 0, 256)

	allocations := testing.AllocsPerRun(100, func() {
		command, err := draw.Cities.Parse(request)
		if err != nil || draw.Cities.Check(&command) != dems.OK {
			t.Fatal("the booking is refused")
		}
		cluster.CommandFields(cluster.NewWriter(buffer), &command)
		command.AppendMembers(buffer, command.Op.Parameters())
	})
	if allocations != 0 {
		t.Errorf("%v allocations to parse, check, encode and log a booking", allocations)
	}
}
