package rest

import (
	"bytes"
	"flag"
	"net/http"
	"os"
	"strings"
	"testing"

	"dems"
	"dems/access"
	"dems/frontend/rest/internal/accountlimits"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/openapi"
)

var update = flag.Bool("update", false, "write openapi.json again")

// TestOpenAPIIsGenerated fails if a text is missing in openapi_source.json, or if openapi.json is outdated.
func TestOpenAPIIsGenerated(t *testing.T) {
	source, err := os.ReadFile("openapi_source.json")
	if err != nil {
		t.Fatal(err)
	}

	var described []openapi.Route
	for _, r := range routes() {
		described = append(described, describeRoute(&r))
	}

	generated, err := openapi.Generate(source, described, api.StatusOf)
	if err != nil {
		t.Fatalf("openapi_source.json:\n%v", err)
	}

	if *update {
		if err := os.WriteFile("openapi.json", generated, 0o644); err != nil {
			t.Fatal(err)
		}
	} else if !bytes.Equal(generated, openAPIDocument) {
		t.Error("openapi.json is outdated, or was edited in place of openapi_source.json; run make reference")
	}
}

// describeRoute describes r for the generator, following the route table and the checks in Handler.dispatch.
func describeRoute(r *route) openapi.Route {
	described := openapi.Route{
		Method: r.method, Path: r.path, Op: r.op, Query: r.parameters, Headers: headersOf(r),
		Body: hasBody(r), MayLackBody: r.mayLackBody, Codes: codesOf(r),
		AnyToken: r.path == identityPath, Public: r.public,
		// These routes act for a user, so they need the Dems-User header if authentication is off.
		User: r.may == people || r.file || r.personal && r.may != everybody && r.may != operators || r.path == doorListPath,
	}
	if r.may == everybody {
		return described
	}

	for role := access.Customer; role <= access.Monitor; role++ {
		if r.may.has(role) && !isRefusedByNodes(r.op, role) {
			described.Roles = append(described.Roles, role.String())
		}
	}
	return described
}

// isRefusedByNodes reports whether the nodes reject op from role. It is false for the zero Op.
func isRefusedByNodes(op dems.Op, role access.Role) bool {
	userRoles := map[access.Role]dems.Role{
		access.Customer: dems.Customer, access.Manager: dems.Manager, access.Shop: dems.Shop, access.Door: dems.Door,
	}
	command := dems.Command{Op: op, By: dems.UserID{Role: userRoles[role]}}
	return op != 0 && command.Permit() == dems.ForbiddenRole
}

func hasBody(r *route) bool { return r.body != nil || r.file || r.path == "/v1/batch" }

// headersOf returns the headers that are parameters of a route.
func headersOf(r *route) (headers []string) {
	if r.path == contactPath && r.method != http.MethodGet {
		return []string{"Idempotency-Key", "If-Match", "If-None-Match"}
	}
	if r.op.Mutates() || r.path == contactWritesPath || r.path == guestMessagesPath || r.path == resendsPath {
		headers = append(headers, "Idempotency-Key")
	}
	for p := range r.op.Locations().Header.All() {
		headers = append(headers, preconditionHeaders[p])
	}
	if r.path == "/v1/changes" {
		headers = append(headers, "Last-Event-ID")
	}
	if r.path == signInsPath {
		headers = append(headers, "Accept-Language")
	}
	return headers
}

// codesOf returns the error codes that follow from r's entry in the route table. Its handler may return more.
func codesOf(r *route) []dems.Code {
	codes := append(r.op.Refusals(), dems.MalformedRequest, dems.Internal, dems.ForbiddenOrigin)
	if strings.HasPrefix(r.path, "/v1/") {
		codes = append(codes, dems.RateLimited)
	}
	if accountlimits.CanBook(r.op) {
		codes = append(codes, dems.AccountLimit)
	}
	if r.may != everybody {
		codes = append(codes, dems.ForbiddenRole)
	}
	if r.may != everybody || r.path == identityPath {
		codes = append(codes, dems.Unauthenticated, dems.Unavailable, dems.NoMajority)
	}
	if hasBody(r) {
		codes = append(codes, dems.UnsupportedMediaType)
	}
	if r.body != nil || r.file {
		codes = append(codes, dems.PayloadTooLarge)
	}
	// Only a write can have an unknown outcome. The searches use POST, but change nothing.
	if r.method != http.MethodGet && !r.stream && r.path != ticketSearchesPath && r.path != contactSearchesPath {
		codes = append(codes, dems.Indeterminate)
	}
	return codes
}
