package main

import "testing"

func TestEndpointsAreThoseOfDemsctl(t *testing.T) {
	for variable, want := range map[string]string{
		"":                      "http://127.0.0.1:8080",
		"http://127.0.0.1:9000": "http://127.0.0.1:9000",
	} {
		t.Setenv("DEMS_ENDPOINTS", variable)

		if got := defaultEndpoints(); got != want {
			t.Errorf("with DEMS_ENDPOINTS=%s the endpoints are %s, want %s", variable, got, want)
		}
	}
}
