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

// Each rule has a test in which it fires, and the manual lists it with its severity.
func TestAlertsHaveTestsAndDocumentation(t *testing.T) {
	tests, manual := readAlertFile(t, alertTests), readAlertFile(t, "../../docs/reference/problems.md")
	rules := regexp.MustCompile(`(?s)alert: (\w+).*?severity: (\w+)`).FindAllStringSubmatch(readAlertFile(t, alertRules), -1)
	if len(rules) == 0 {
		t.Fatal("there are no rules")
	}
	for _, rule := range rules {
		name, severity := rule[1], rule[2]
		if !regexp.MustCompile(`alertname: ` + name + `\n.*\n.*\n.*severity: ` + severity).MatchString(tests) {
			t.Errorf("no test fires %s with the severity %s", name, severity)
		}
		if !regexp.MustCompile(`(?m)^\| ` + severity + " \\| .*`" + name + "`").MatchString(manual) {
			t.Errorf("the manual does not list %s with the severity %s", name, severity)
		}
	}
}

// An alert would never fire if it used a metric or a label value that no server exports.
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
		Dial: func(string) frontend.NodeClient { return nodes.Replica("n1") },
	})
	if err != nil {
		t.Fatal(err)
	}

	response, handler := httptest.NewRecorder(), rest.NewHandler(core, rest.Config{Registry: registry})
	handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil))
	return response.Body.String()
}
