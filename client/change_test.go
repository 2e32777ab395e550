package client_test

import (
	"encoding/json"
	"iter"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/test/fakecluster"
)

var vancouver = dems.City{'V', 'A', 'N'}

func TestChangeIsRepeatedAfterALostAnswer(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	if _, err := s.UpgradeCluster(t.Context()); err != nil {
		t.Fatal(err)
	}

	s.frontEnds[0].Fault(fakecluster.CutAfter)
	added, err := s.PutNode(t.Context(), "n4", "n4.example:7000")
	if err != nil || added.Node != "n4" || added.Address != "n4.example:7000" || added.Sequence == 0 {
		t.Errorf("%+v, %v", added, err)
	}
}

func TestUpgradeNamesItsLevel(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	for _, step := range []struct {
		to   cluster.Level
		want dems.Code
	}{
		{0, dems.MalformedRequest}, {1, dems.MalformedRequest}, {cluster.MaxLevel + 1, dems.UpgradeBlocked},
		{2, dems.OK}, {2, dems.OK}, {3, dems.OK}, {2, dems.UpgradeBlocked},
	} {
		upgraded, err := s.UpgradeClusterTo(t.Context(), step.to)
		if dems.CodeOf(err) != step.want || err == nil && upgraded.Level != step.to {
			t.Errorf("to %d: %+v, %v, want %s", step.to, upgraded, err, step.want)
		}
	}
}

func TestMalformedChangeIsNotSent(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)

	_, err := s.RemoveNode(t.Context(), "../../faults")
	wantError(t, err, dems.MalformedRequest)
	_, err = s.PutCity(t.Context(), dems.City{}, "Nowhere")
	wantError(t, err, dems.MalformedRequest)
	_, err = s.PutCity(t.Context(), vancouver, "Qu\xe9bec")
	wantError(t, err, dems.MalformedRequest)

	check(t, nil, 0, len(s.frontEnds[0].Requests()))
}

func TestOlderFrontEndIsNamed(t *testing.T) {
	older := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		const detail = "Nothing is served under this address; /openapi.json lists what is." // as 0.1.0 says
		_ = json.NewEncoder(w).Encode(dems.NotFound.Problem(http.StatusNotFound, detail))
	}))
	defer older.Close()

	config := client.DefaultConfig()
	config.Endpoints = []string{older.URL}
	config.User = userID(t, "TORM0001")
	api, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}

	_, err = api.UpgradeCluster(t.Context())
	if dems.CodeOf(err) != dems.UpgradeBlocked || !strings.Contains(err.Error(), older.URL) {
		t.Error(err)
	}
	_, err = api.UpgradeClusterTo(t.Context(), 2)
	wantError(t, err, dems.UpgradeBlocked)
	_, err = api.PutCity(t.Context(), vancouver, "Vancouver")
	wantError(t, err, dems.UpgradeRequired)

	_, err = api.Export(t.Context(), nil)
	wantError(t, err, dems.UpgradeRequired)
	wantError(t, lastError(api.Changes(t.Context(), client.ChangesQuery{Follow: true})), dems.UpgradeRequired)
	wantError(t, lastError(api.BatchLines(t.Context(), strings.NewReader("{}"))), dems.UpgradeRequired)
}

func TestFrontEndWithoutOnSaleIsNamed(t *testing.T) {
	for detail, want := range map[string]dems.Code{
		`There is an unknown query parameter "onSale". See /openapi.json for the valid parameters.`: dems.UpgradeRequired, // as 0.6.0 says
		"limit is from 1 to 1000.": dems.MalformedRequest,
	} {
		frontEnd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusBadRequest)
			_ = json.NewEncoder(w).Encode(dems.MalformedRequest.Problem(http.StatusBadRequest, detail))
		}))
		t.Cleanup(frontEnd.Close)

		api, err := client.New(client.Config{Endpoints: []string{frontEnd.URL}, User: userID(t, "TORM0001")})
		if err != nil {
			t.Fatal(err)
		}
		_, err = api.Browse(t.Context(), dems.Browse{OnSale: true})
		wantError(t, err, want)
	}
}

func lastError[T any](items iter.Seq2[T, error]) (last error) {
	for _, err := range items {
		last = err
	}
	return last
}
