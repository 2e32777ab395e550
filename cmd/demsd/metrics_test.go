package main

import (
	"strings"
	"testing"
)

func TestMetricsLeaveDescriptorsForTheData(t *testing.T) {
	s := startLonely(t, "node")
	s.crowd(t)
	if !strings.Contains(readText(s.log), "limit=16\n") {
		t.Error("the port does not keep to a sixteenth of the descriptors")
	}
}
