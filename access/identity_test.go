package access

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"dems"
)

func TestSubject(t *testing.T) {
	customer, _ := dems.ParseUserID("MTLC0001")
	manager, _ := dems.ParseUserID("TORM2345")
	for want, identity := range map[string]Identity{
		"MTLC0001":       {Role: Customer, User: customer},
		"TORM2345":       {Role: Manager, User: manager},
		"operator/alice": {Role: Operator, Name: "alice"},
		"auditor/backup": {Role: Auditor, Name: "backup"},
	} {
		if got := identity.Subject(); got != want {
			t.Errorf("%+v has the subject %s, want %s", identity, got, want)
		}
	}
}

func TestBearer(t *testing.T) {
	if got := Bearer(context.Background()); got != "" {
		t.Errorf("a context without a token has %q", got)
	}
	ctx := WithBearer(t.Context(), "x.y.z")
	if got := Bearer(ctx); got != "x.y.z" {
		t.Errorf("got %q", got)
	}
	if printed := fmt.Sprint(ctx); strings.Contains(printed, "x.y.z") {
		t.Errorf("a context shows its token: %s", printed)
	}
}

func TestParseSubject(t *testing.T) {
	for text, want := range map[string]string{
		" mtlc0001 ": "MTLC0001", "operator/alice": "operator/alice", "auditor/a@b.org": "auditor/a@b.org", "frontend/fe2": "frontend/fe2",
		"node/n4": "node/n4", "": "", "alice": "", "root/alice": "", "operator/": "", "operator/a b": "", "operator/a\n": "operator/a",
		"Operator/Alice": "operator/Alice", "node/N4": "node/n4", "FRONTEND/FE2": "frontend/fe2", "operator/josé": "", "operator": "",
	} {
		if got, ok := ParseSubject(text); ok != (want != "") || ok && got != want {
			t.Errorf("%q is %q, %v, want %q", text, got, ok, want)
		}
	}
}
