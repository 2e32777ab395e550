package openapi

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"dems"
	"dems/frontend/rest/internal/api"
)

// responseTexts is what the source (the handwritten openapi_source.json) says about a response.
type responseTexts struct {
	Body    bodyTexts `json:",embed"`
	Headers []string  `json:"headers"` // in addition to those from resultHeaders
	Shared  string    `json:"shared"`  // in a route: the name of the shared response to use

	// These are for shared responses. A shared response is used for every route that has exactly these Codes for one
	// status. If ByName is set, it is used only for routes that ask for it with Shared.
	Codes  []string `json:"codes"`
	ByName bool     `json:"byName"`
}

// responses returns the successes and the errors of a route, by status.
func (g *generator) responses(r *Route, texts *routeTexts) object {
	all := map[string]object{}

	byStatus := map[string][]dems.Code{}
	for _, code := range g.codes(r.key(), texts.Refusals, r.Codes...) {
		status := strconv.Itoa(g.statusOf(code))
		byStatus[status] = append(byStatus[status], code)
	}
	for status, codes := range byStatus {
		all[status] = g.refusal(r, codes, texts.Responses[status])
	}

	var others []string
	for _, status := range slices.Sorted(maps.Keys(texts.Responses)) {
		own := texts.Responses[status]
		if all[status] != nil {
			continue
		}
		lacksBody := own.Body.content() == nil && status != strconv.Itoa(http.StatusNotModified)
		if own.Body.Description == "" || lacksBody {
			g.fail(r.key(), "the response %s needs a description and a body", status)
		}

		others = append(others, status)
		all[status] = response(own.Body.Description, append(resultHeaders(r.Op, status), own.Headers...), own.Body.content())
	}

	if r.Op != 0 && !slices.Equal(others, successes(r.Op)) {
		g.fail(r.key(), "there are texts for the responses %v, but it succeeds with %v", others, successes(r.Op))
	}

	var responses object
	for _, status := range slices.Sorted(maps.Keys(all)) {
		responses = responses.with(status, all[status])
	}
	return responses
}

// successes returns the statuses with which an operation succeeds.
func successes(op dems.Op) []string {
	switch {
	case api.MayUpdate(op):
		return []string{"200", "201"}
	case api.AlwaysCreates(op):
		return []string{"201"}
	}
	return []string{"200"}
}

// resultHeaders returns the headers of a response that carries the nodes' result for op. It returns nil if op is 0.
func resultHeaders(op dems.Op, status string) (headers []string) {
	if op == 0 {
		return nil
	}

	if status == "201" {
		headers = append(headers, "Location")
	}
	headers = append(headers, "Dems-Sequence", "Dems-Votes")
	if op.Mutates() {
		headers = append(headers, "Idempotency-Replayed")
	}
	return headers
}

// refusal returns the error response of r for codes, which all have the same status. own is the source's entry for that
// status, if any. The result is a reference to a shared response if one fits.
func (g *generator) refusal(r *Route, codes []dems.Code, own responseTexts) object {
	status := g.statusOf(codes[0])

	// Errors with status 400 come from the front end's syntax check. An operation's other rejections come from the
	// nodes, so their responses also have the headers from resultHeaders.
	byNodes := status != http.StatusBadRequest && slices.ContainsFunc(codes, func(code dems.Code) bool {
		return slices.Contains(r.Op.Refusals(), code)
	})

	hasTexts := own.Body.Description != "" || own.Headers != nil
	for _, m := range g.Components.child("responses") {
		var shared responseTexts
		g.decode(m.name, m.value, &shared)

		wanted := own.Shared == m.name || own.Shared == "" && !shared.ByName && !hasTexts
		hasHeaders := !byNodes || slices.Contains(shared.Headers, "Dems-Votes")
		if wanted && hasHeaders && slices.Equal(g.codes(m.name, shared.Codes), codes) {
			return reference("responses", m.name)
		}
	}
	if own.Shared != "" {
		g.fail(r.key(), "no shared response %s has the codes %v", own.Shared, codes)
	}

	description := cmp.Or(own.Body.Description, g.Problems[strconv.Itoa(status)])
	if description == "" {
		g.fail(r.key(), "the response %d needs a description", status)
	}

	var headers []string
	if byNodes {
		headers = resultHeaders(r.Op, strconv.Itoa(status))
	}
	return response(description, append(headers, own.Headers...), problem(status, codes))
}

func (g *generator) sharedResponses() object {
	var responses object
	for _, m := range g.Components.child("responses") {
		var texts responseTexts
		g.decode(m.name, m.value, &texts)

		codes := g.codes(m.name, texts.Codes)
		if len(codes) == 0 {
			g.fail(m.name, "the shared response has no codes")
			continue
		}

		content := problem(g.statusOf(codes[0]), codes)
		responses = responses.with(m.name, response(texts.Body.Description, texts.Headers, content))
	}
	return responses
}

// codes returns the error codes called names, together with others, sorted and without duplicates.
func (g *generator) codes(at string, names []string, others ...dems.Code) []dems.Code {
	codes := slices.Clone(others)
	for _, name := range names {
		code, ok := dems.ParseCode(name)
		if !ok {
			g.fail(at, "there is no code %s", name)
			continue
		}
		codes = append(codes, code)
	}

	slices.Sort(codes)
	return slices.Compact(codes)
}

func response(description string, headerNames []string, content object) object {
	var headers object
	for _, name := range headerNames {
		headers = headers.with(name, reference("headers", name))
	}

	described := object{{"description", description}}
	if headers != nil {
		described = described.with("headers", headers)
	}
	if content != nil {
		described = described.with("content", content)
	}
	return described
}

// problem returns the content of an error response.
func problem(status int, codes []dems.Code) object {
	narrowed := object{{"properties", object{
		{"code", object{{"type", "string"}, {"enum", names(codes)}}},
		{"status", object{{"type", "integer"}, {"const", status}}},
	}}}

	schema := object{{"allOf", []any{reference("schemas", "Problem"), narrowed}}}
	return object{{"application/problem+json", object{{"schema", schema}}}}
}

func names(codes []dems.Code) []any {
	var list []any
	for _, code := range codes {
		list = append(list, code.String())
	}
	return list
}
