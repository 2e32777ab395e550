//go:build linux

package manual

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"dems"
)

// generalErrors are not about the rules of one route, so the reference lists them once.
var generalErrors = []string{
	"malformed_request", "invalid_user_id", "invalid_event_id", "invalid_event_type", "invalid_idempotency_key",
	"unauthenticated", "forbidden_role", "forbidden_origin", "upgrade_required", "payload_too_large",
	"unsupported_media_type", "idempotency_key_reused", "rate_limited", "internal", "unavailable", "no_majority",
	"indeterminate", "command_failed",
}

// sentencesAboutRoles maps the roles of a route to the sentences in its description that would only repeat them.
var sentencesAboutRoles = map[string][]string{
	"manager":       {"Only managers can use this route.", "Any manager can use this route."},
	"manager, shop": {"Only managers and shops can use this route."},
	"manager in the same city": {
		"Only a manager in the event's city can use this route.",
		"Only a manager in the plan's city can use this route.",
	},
	"door or manager in the event's city": {"Door scanners and managers in the event's city can use this route."},
}

// writeRoutes writes the routes, headers and bodies of the OpenAPI document.
func writeRoutes(t *testing.T, d *document) {
	a := readAPI(t)
	d.paragraph("# Routes")
	d.paragraph("For an introduction to the API, see the [REST guide](../coding/rest.md).",
		"Each route's section begins with its purpose and the roles that can use it. A manager \"in the same city\" is one",
		"whose home city is that of the event or seating plan.")

	d.table("Route", "Purpose")
	for _, r := range a.routes() {
		d.row(linkTo(r.title), r.Summary)
	}
	d.paragraph(a.Info.Description)

	d.paragraph("## Shared errors")
	d.paragraph("The following [errors](errors.md) relate to the request's format, the caller or the cluster, rather than to a specific route:",
		code(generalErrors...)+".",
		"They aren't repeated for each route below. For a route's complete list of errors, see `/openapi.json`.")

	var uses []use
	for _, r := range a.routes() {
		uses = append(uses, a.parameters(r)...)
	}
	parameters := findShared("parameter", uses)
	parameters.writeDefinitions(d)
	for _, r := range a.routes() {
		a.writeRoute(t, d, r, parameters)
	}

	d.paragraph("## Response headers")
	d.table("Header", "Meaning")
	for _, name := range sortedKeys(a.Components.Headers) {
		d.row(code(name), a.Components.Headers[name].Description)
	}

	a.writeBodies(d)
}

func (a api) writeBodies(d *document) {
	// A field such as eventID accepts more in a request than a response can contain, so requests have their own list.
	isRequest := func(name string) bool { return strings.HasSuffix(name, "Request") }

	var inRequests, elsewhere []use
	for _, name := range sortedKeys(a.Components.Schemas) {
		uses := a.fields("", a.Components.Schemas[name])
		if isRequest(name) {
			inRequests = append(inRequests, uses...)
		} else {
			elsewhere = append(elsewhere, uses...)
		}
	}
	requestFields := findShared("request field", inRequests)
	requestFields.writeDefinitions(d)
	otherFields := findShared("field", elsewhere)
	otherFields.writeDefinitions(d, "If a nested field such as `bookings[].seats` isn't listed, look up the last part of its name.")

	d.paragraph("## Bodies")
	for _, name := range sortedKeys(a.Components.Schemas) {
		s := a.Components.Schemas[name]
		if !s.isObject() {
			continue
		}

		fields := otherFields
		if isRequest(name) {
			fields = requestFields
		}
		d.paragraph("### " + name)
		d.paragraph(s.Description)
		fields.writeUses(d, a.fields("", s))
	}
}

func (a api) writeRoute(t *testing.T, d *document, r route, parameters shared) {
	d.paragraph("## " + r.title)
	d.paragraph("**" + r.Summary + "** (" + r.roles() + ")")
	description := r.Description
	for _, sentence := range sentencesAboutRoles[r.roles()] {
		description = strings.Replace(description+" ", sentence+" ", "", 1)
	}
	d.paragraph(strings.TrimSpace(description))
	parameters.writeUses(d, a.parameters(r))

	if len(r.RequestBody.Content) > 0 {
		a.writeMessage(t, d, "Request", r.RequestBody)
	}
	var codes []string
	for _, status := range sortedKeys(r.Responses) {
		response := r.Responses[status]
		codes = append(codes, response.codes()...)
		if len(response.codes()) == 0 {
			a.writeMessage(t, d, "Status "+status, response)
		}
	}
	codes = slices.DeleteFunc(codes, func(name string) bool { return slices.Contains(generalErrors, name) })
	if len(codes) > 0 {
		d.paragraph("[Errors](errors.md): " + code(codes...) + ".")
	}
}

func (a api) writeMessage(t *testing.T, d *document, title string, m message) {
	for _, mediaType := range sortedKeys(m.Content) {
		if mediaType == "application/json" {
			title += ", " + a.value(m.Content[mediaType].Schema)
		} else {
			title += ", " + code(mediaType)
		}
	}
	d.paragraph(strings.TrimSpace(title + ". " + m.Description))

	example := m.Content["application/json"].Example.Clone()
	if len(example) > 0 {
		err := example.Compact()
		if err != nil {
			t.Fatal(err)
		}
		d.fenced("json", example.String())
	}
}

func (a api) parameters(r route) []use {
	var all []use
	for _, p := range r.Parameters {
		meaning := cmp.Or(p.Description, a.meaning(p.Schema))
		all = append(all, use{definition: definition{p.Name, p.In + ": " + a.value(p.Schema), meaning}})
	}
	return all
}

// fields returns the fields of an object, and of the unnamed objects within it.
func (a api) fields(prefix string, s schema) []use {
	var all []use
	for _, part := range s.AllOf {
		all = append(all, a.fields(prefix, resolve(part, part.Ref, a.Components.Schemas))...)
	}

	for _, name := range sortedKeys(s.Properties) {
		field := s.Properties[name]
		all = append(all, use{
			definition: definition{prefix + name, a.value(field), a.meaning(field)},
			optional:   !slices.Contains(s.Required, name),
		})

		all = append(all, a.fields(prefix+name+".", field)...)
		if field.Items != nil {
			all = append(all, a.fields(prefix+name+"[].", *field.Items)...)
		}
	}
	return all
}

func (s schema) isObject() bool { return len(s.Properties) > 0 || len(s.AllOf) > 0 }

// meaning describes a field or a parameter. It omits the description of a named object, because value links to that.
func (a api) meaning(given schema) string {
	s := resolve(given, given.Ref, a.Components.Schemas)
	if given.Ref != "" && s.isObject() {
		return given.Description
	}
	return cmp.Or(given.Description, s.Description)
}

// value describes the values that a schema allows.
func (a api) value(given schema) string {
	s := resolve(given, given.Ref, a.Components.Schemas)

	text := string(s.Type)
	switch {
	case given.Ref != "" && s.isObject():
		text = linkTo(path.Base(given.Ref))
	case path.Base(given.Ref) == "Code":
		text = "one of the [error codes](errors.md)"
	case s.Items != nil && s.Items.Type.isNullable():
		text = "list of (" + a.value(*s.Items) + ")"
	case s.Items != nil:
		text = "list of " + a.value(*s.Items)
	case len(s.Enum) > 0:
		text = code(s.Enum...)
	case s.Const != nil:
		text = code(strings.Trim(s.Const.String(), `"`))
	case s.Minimum != nil && s.Maximum != nil:
		text = fmt.Sprintf("%s to %s", s.Minimum, s.Maximum)
	}

	switch {
	case s.Type.isNullable() && s.Items != nil:
		text += ", or null" // without the comma, null would seem to be an element
	case s.Type.isNullable() && text != string(s.Type):
		text += " or null"
	}
	if s.Default != nil {
		text += "; default " + code(strings.Trim(s.Default.String(), `"`))
	}
	return text
}

func TestReferenceSaysWhetherAListOrItsElementsCanBeNull(t *testing.T) {
	for want, list := range map[string]schema{
		"list of string":                    {Type: "array", Items: &schema{Type: "string"}},
		"list of string, or null":           {Type: "array or null", Items: &schema{Type: "string"}},
		"list of (string or null)":          {Type: "array", Items: &schema{Type: "string or null"}},
		"list of (string or null), or null": {Type: "array or null", Items: &schema{Type: "string or null"}},
	} {
		if got := new(api).value(list); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// roles lists the roles that can use a route.
func (r route) roles() string {
	// OpenAPI cannot express this restriction.
	op, isOperation := dems.ParseOp(r.OperationID)
	if op.Describe().Permission == dems.DoorOfCity {
		return "door or manager in the event's city"
	}
	if isOperation && op.ForOwnCity() {
		return "manager in the same city"
	}

	var roles []string
	for _, alternative := range r.Security {
		roles = append(roles, alternative["Token"]...)
	}
	return cmp.Or(strings.Join(roles, ", "), "no token needed")
}
