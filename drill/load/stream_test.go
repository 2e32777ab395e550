package load

import "testing"

func TestLoadOverStreams(t *testing.T) {
	_, frontEnd, config := startCluster(t)
	config.Batch, config.Connections, config.Mix = true, 2, Mixed

	report, err := Run(t.Context(), config)
	if err != nil || report.Operations != config.Operations || !report.Batch || len(report.Kinds) != 3 {
		t.Fatalf("got %+v and %v", report, err)
	}

	streams := 0
	for _, request := range frontEnd.Requests() {
		if request.Path == "/v1/batch" {
			streams++
		}
	}
	if streams == 0 || countEvents(t, frontEnd) != 0 {
		t.Errorf("%d streams, or events are left", streams)
	}
}
