package rest

import (
	"strings"
	"testing"
)

func TestRevocations(t *testing.T) {
	h := newRESTTest(new(restFake), withTokens)
	for subject, want := range map[string]string{
		// "before" is the handler's clock, restTime, in UTC and rounded up to a millisecond.
		" mtlc0001 ":                          `{"outcome":"revoked","subject":"MTLC0001","before":"2026-05-10T13:30:00.126Z"}`,
		"operator/alice":                      `"subject":"operator/alice"`,
		"frontend/fe2":                        `"subject":"frontend/fe2"`,
		"MTLX0001":                            "malformed_request",
		"":                                    "malformed_request",
		"boss/alice":                          "malformed_request",
		"operator/" + strings.Repeat("x", 99): "malformed_request", // a name may have 64 characters
	} {
		c := call{method: "POST", target: "/v1/revocations", body: `{"subject":"` + subject + `"}`}.withBearer("operator-token")
		if _, body := send(t, h, c); !strings.Contains(body, want) {
			t.Errorf("%q: %s, want %s", subject, body, want)
		}
	}
	_, body := send(t, h, call{method: "GET", target: "/v1/revocations"}.withBearer("operator-token"))
	if strings.Count(body, `"by":"operator/alice"`) != 3 { // the owner of operator-token has revoked the three valid subjects
		t.Errorf("the revocations are %s", body)
	}
}
