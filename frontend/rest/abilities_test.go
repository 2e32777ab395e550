package rest

import (
	"net/http/httptest"
	"strings"
	"testing"

	"dems/frontend"
)

// plainCluster has only the methods of frontend.Cluster.
type plainCluster struct{ frontend.Cluster }

// Some routes need optional methods that frontend.Cluster doesn't require; see abilities.go. If the cluster lacks them,
// those routes return an error.
func TestClusterWithoutLaterAbilities(t *testing.T) {
	h := NewHandler(plainCluster{new(restFake)}, Config{})
	for _, test := range []struct {
		method, target string
		status         int
		detail         string
	}{
		{"POST", "/v1/cluster/upgrade", 503, "cannot change the cluster"},
		{"GET", "/v1/snapshot?history=false", 503, "cannot take a backup without the history"},
		{"GET", "/v1/changes", 409, "upgrade_required"},
		{"GET", "/v1/export", 409, "upgrade_required"},
		{"GET", "/v1/logs/VAN", 404, "no such city"}, // without FreshCities, an unknown city stays unknown
	} {
		response := httptest.NewRecorder()
		h.ServeHTTP(response, httptest.NewRequest(test.method, "http://localhost"+test.target, nil))
		if response.Code != test.status || !strings.Contains(response.Body.String(), test.detail) {
			t.Errorf("%s: %d %s", test.target, response.Code, response.Body)
		}
	}
}
