package main

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest"
	"dems/node"
	"dems/test/testcluster"
)

const (
	alertRules = "../../packaging/alerts.yml"
	alertTests = "../../packaging/alerts_test.yml"
)

func readAlertFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestAlertsHaveTestsAndDocumentation(t *testing.T) {
	tests, manual := readAlertFile(t, alertTests), readAlertFile(t, "../../docs/operating/monitoring.md")
	for _, alert := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(readAlertFile(t, alertRules), -1) {
		if !strings.Contains(tests, "alertname: "+alert[1]+"\n") || !strings.Contains(manual, "`"+alert[1]+"`") {
			t.Errorf("%s lacks a test or a line in the manual", alert[1])
		}
	}
}

// An alert on a metric or a label's value that no server has would never fire.
func TestAlertRulesUseMetricsThatExist(t *testing.T) {
	var served string
	synctest.Test(t, func(t *testing.T) { served = metricsOfAllServers(t) })

	selectors := regexp.MustCompile(`(dems_\w+)(\{.*?\})?`).FindAllStringSubmatch(readAlertFile(t, alertRules), -1)
	if len(selectors) == 0 {
		t.Fatal("the rules name no metric")
	}
	for _, selector := range selectors {
		patterns := []string{selector[1] + `[ {]`}
		for _, label := range regexp.MustCompile(`(\w+)=~?"(.*?)"`).FindAllStringSubmatch(selector[2], -1) {
			for value := range strings.SplitSeq(label[2], "|") {
				patterns = append(patterns, selector[1]+`\{.*\b`+label[1]+`="`+value+`"`)
			}
		}
		for _, pattern := range patterns {
			if !regexp.MustCompile(`(?m)^` + pattern).MatchString(served) {
				t.Errorf("no server has %s", pattern)
			}
		}
	}
}

// metricsOfAllServers returns the metrics of a node and a front end that share a registry.
func metricsOfAllServers(t *testing.T) string {
	registry, logger := newRegistry(), slog.New(slog.DiscardHandler)
	(&certificates{logger: logger, registry: registry}).add("servers", &plannedCertificate{expires: time.Now()})
	registry.MustRegister(backupStamp(""))
	nodes := testcluster.Start(t, testcluster.Config{Nodes: 1, Change: func(c *node.Config) { c.Metrics = registry }})

	core, err := frontend.NewCore(frontend.Config{
		ID: "fe1", Nodes: []string{nodes.Address("n1")}, Logger: logger, Metrics: registry,
		Dial: func(string) cluster.Replica { return nodes.Replica("n1") },
	})
	if err != nil {
		t.Fatal(err)
	}

	response, handler := httptest.NewRecorder(), rest.NewHandler(core, rest.Config{Registry: registry})
	handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil))
	return response.Body.String()
}
