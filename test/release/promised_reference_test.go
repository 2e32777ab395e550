//go:build linux

package release

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/testport"
)

// TestPromisedCommands checks that every command and flag of the last release's reference still exists. It reads them
// from the release's help, of which the reference is a shortened copy.
//
// The prototype's flags are not promised, although docs/reference/prototype.md mentions them. The help doesn't list them.
func TestPromisedCommands(t *testing.T) {
	t.Parallel()
	promised, offered := promises{}, promises{}
	for name, current := range map[string]string{"demsd": harness.Demsd(), "demsctl": harness.Demsctl(), "demsmirror": harness.Demsmirror(t)} {
		promised.addCommand(name, helpOf(t, lastReleased(t, name)))
		offered.addCommand(name, helpOf(t, current))
	}
	expectKept(t, promised, offered, "flag demsctl event add --capacity VALUE")
}

// helpOf returns a function that returns the help of a command of program, such as "demsctl event add".
func helpOf(t *testing.T, program string) func(command string) string {
	return func(command string) string {
		return harness.RunTool(t, "", program, append(strings.Fields(command)[1:], "--help")...)
	}
}

var (
	commandsInHelp = regexp.MustCompile(`(?sm)^(?:Available Commands|Additional Commands|Commands for [^\n]+):\n(.*?)\n\n`)
	// The groups of flagInHelp are a flag's shorthand, its name and the type of its value.
	flagInHelp = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[\w-]+)( \S+)?  `)
)

// addCommand adds command, its own and its inherited flags, and its subcommands.
func (p promises) addCommand(command string, help func(command string) string) {
	text := help(command)
	p["command "+command] = true

	_, flags, _ := strings.Cut(text, "\nFlags:\n")
	for _, match := range flagInHelp.FindAllStringSubmatch(flags, -1) {
		short, long, valueType := match[1], match[2], match[3]
		flag := "flag " + command + " " + long
		if valueType != "" {
			flag += " VALUE"
		}
		p[flag] = true
		if short != "" {
			p[flag+" as "+short] = true
		}
	}

	for _, list := range commandsInHelp.FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(list[1]) {
			p.addCommand(command+" "+strings.Fields(line)[0], help)
		}
	}
}

func TestBrokenCommandsAreFound(t *testing.T) {
	const help = `
Available Commands:
  book   Book a seat

Flags:
  -o, --output string   the format
      --yes             don't ask
`
	read := func(help string) promises {
		p := promises{}
		p.addCommand("demsctl", func(command string) string { return map[string]string{"demsctl": help}[command] })
		return p
	}
	expectEditsJudged(t, help, map[string]edit{
		"command":       {"book ", "sell ", "command demsctl book"},
		"flag":          {"--output", "--format", "flag demsctl --output VALUE"},
		"shorthand":     {"-o,", "   ", "flag demsctl --output VALUE as -o"},
		"needs a value": {"--yes", "--yes string", "flag demsctl --yes"},
		"reworded":      {from: "don't ask", to: "skip the question"},
	}, func(_ *testing.T, edited string) []string { return read(help).missingFrom(read(edited)) })
}

// metricAliases are not promised, although the last release's page lists them. Each was a second name of another metric.
var metricAliases = []string{
	"dems_frontend_batches_forwarded_total", "dems_frontend_reads_asked_again_total",
	"dems_frontend_reads_lane_full_total", "dems_node_ring_bytes",
}

// TestPromisedMetrics checks that every metric on the last release's page is served, with its type and its labels.
func TestPromisedMetrics(t *testing.T) {
	t.Parallel()
	nodeMetrics := testport.Address(t)
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 1), NodeFlags: []string{"--metrics-listen", nodeMetrics}}
	c.StartAll()

	offered := promises{}
	for server, url := range map[string]string{"front end": c.URL, "node": "http://" + nodeMetrics} {
		status, scrape, err := (&harness.Cluster{URL: url, Client: c.Client}).Get("/metrics")
		if err != nil || status != http.StatusOK {
			t.Fatalf("the metrics of the %s: status %d, %v", server, status, err)
		}
		maps.Copy(offered, servedMetrics(server, string(scrape)))
	}
	expectKept(t, listedMetrics(readReleased(t, "docs/reference/metrics.md")), offered, "node: gauge dems_build_info has the label version")
}

var (
	// The groups of metricInPage are a metric's name, type and labels. Those of metricInScrape end with its first sample.
	metricInPage   = regexp.MustCompile("(?m)^\\| `(dems_\\w+)` \\| (\\w+) \\| ([^|]*)\\|")
	metricInScrape = regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)\n(.*)`)
	labelInPage    = regexp.MustCompile("`(\\w+)`")
	labelInScrape  = regexp.MustCompile(`[{,](\w+)="`)
)

// listedMetrics reads the page of metrics. Each heading names the servers that have its metrics, as in "Front end and node".
func listedMetrics(page string) promises {
	p := promises{}
	for section := range strings.SplitSeq(page, "\n## ") {
		heading, _, _ := strings.Cut(section, "\n")
		for _, match := range metricInPage.FindAllStringSubmatch(section, -1) {
			if slices.Contains(metricAliases, match[1]) {
				continue
			}
			for server := range strings.SplitSeq(strings.ToLower(heading), " and ") {
				p.addMetric(server, match[1], match[2], labelInPage.FindAllStringSubmatch(match[3], -1))
			}
		}
	}
	return p
}

func servedMetrics(server, scrape string) promises {
	p := promises{}
	for _, match := range metricInScrape.FindAllStringSubmatch(scrape, -1) {
		p.addMetric(server, match[1], match[2], labelInScrape.FindAllStringSubmatch(match[3], -1))
	}
	return p
}

func (p promises) addMetric(server, name, kind string, labelMatches [][]string) {
	metric := server + ": " + kind + " " + name
	p[metric] = true
	for _, match := range labelMatches {
		p[metric+" has the label "+match[1]] = true
	}
}

func TestBrokenMetricsAreFound(t *testing.T) {
	const page = "\n## Node\n| `dems_strikes` | counter | `node` | Strikes. |\n"
	const scrape = "# TYPE dems_strikes counter\ndems_strikes{node=\"n1\"} 0\n"
	expectEditsJudged(t, scrape, map[string]edit{
		"name":        {"dems_strikes", "dems_misses", "node: counter dems_strikes"},
		"type":        {"counter", "gauge", "node: counter dems_strikes"},
		"label":       {"node=", "id=", "node: counter dems_strikes has the label node"},
		"other value": {from: "} 0", to: "} 1"},
	}, func(_ *testing.T, edited string) []string {
		return listedMetrics(page).missingFrom(servedMetrics("node", edited))
	})
}
