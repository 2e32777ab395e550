package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"dems/cluster"
	"dems/internal/wait"
)

const (
	// newsInterval is how often dev looks for new lines in the logs of its nodes.
	newsInterval = 250 * time.Millisecond
	// duplicatePeriod is how long further lines about the same news are suppressed. Every node logs most kinds of news,
	// and the terminal should show each only once.
	duplicatePeriod = 5 * time.Second
)

// newsLine matches a log line, as text or JSON, that has the key "topic". Nodes add that key to their lines about
// elections, convictions, replacements and the majority. The three groups are the log level, the topic, and the
// optional key "of", which says what the line is about. Lines with equal groups report the same news.
var newsLine = regexp.MustCompile(`\blevel(?:=|":")(\w+).*[ "]topic(?:=|":")(\w+)(?:(?: of=|","of":")([^ "\n]+))?`)

// news copies the important lines, those that match newsLine, from the logs of dev's nodes to the terminal. It reads
// files instead of asking the cluster, so it works without a majority, and adds no requests to a drill or a benchmark.
type news struct {
	dev     *dev
	offsets map[cluster.NodeID]int64 // how much of each log has been read
	shown   map[string]time.Time     // when a line was last shown, by the groups of newsLine
}

// newNews returns a news that follows the logs of nodes, and skips what they already contain.
func newNews(d *dev, nodes []cluster.NodeID) *news {
	n := &news{dev: d, offsets: map[cluster.NodeID]int64{}, shown: map[string]time.Time{}}
	for _, id := range nodes {
		n.offsets[id] = 0
		if info, err := os.Stat(n.path(id)); err == nil {
			n.offsets[id] = info.Size()
		}
	}
	return n
}

func (n *news) path(id cluster.NodeID) string { return filepath.Join(n.dev.nodeDir(id), "log") }

// follow prints new important lines until ctx is done.
func (n *news) follow(ctx context.Context) {
	for wait.For(ctx, newsInterval) {
		n.poll()
	}
}

// poll prints the important lines that were logged since the previous call, ordered by time.
func (n *news) poll() {
	type item struct {
		from cluster.NodeID
		line string
	}
	var items []item
	for id := range n.offsets {
		for _, line := range n.read(id) {
			items = append(items, item{id, line})
		}
	}

	slices.SortStableFunc(items, func(a, b item) int { return timeOfLine(a.line).Compare(timeOfLine(b.line)) })
	maps.DeleteFunc(n.shown, func(_ string, at time.Time) bool { return time.Since(at) >= duplicatePeriod })
	for _, item := range items {
		n.show(item.from, item.line)
	}
}

// timeOfLine returns the time with which a log line begins, as text or JSON, or the zero time.
func timeOfLine(line string) time.Time {
	line = strings.TrimPrefix(strings.TrimPrefix(line, "time="), `{"time":"`)
	at, _ := time.Parse(time.RFC3339Nano, line[:max(0, strings.IndexAny(line, ` "`))])
	return at
}

// read returns the complete lines that match newsLine and were added to the log of node id since the previous call.
func (n *news) read(id cluster.NodeID) (found []string) {
	file, err := os.Open(n.path(id))
	if err != nil {
		return nil // the supervisor reports a log that cannot be opened
	}
	defer file.Close()

	if info, err := file.Stat(); err == nil && info.Size() < n.offsets[id] { // the log was truncated or replaced
		n.offsets[id] = 0
	}
	lines := bufio.NewReader(io.NewSectionReader(file, n.offsets[id], math.MaxInt64-n.offsets[id]))
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			return found
		}
		n.offsets[id] += int64(len(line))
		if strings.Contains(line, "topic") && newsLine.MatchString(line) {
			found = append(found, strings.TrimSpace(line))
		}
	}
}

// show prints line with the ID of the node that logged it, unless the same news was shown within duplicatePeriod.
func (n *news) show(from cluster.NodeID, line string) {
	groups := newsLine.FindStringSubmatch(line)
	key := strings.Join(groups[1:], " ")
	if isDuplicate := !n.shown[key].IsZero(); isDuplicate && groups[2] != "election" {
		// Elections are exempt: only the winner logs one, so a second line is about a second election.
		return
	}
	n.shown[key] = time.Now()

	if object, isJSON := strings.CutSuffix(line, "}"); isJSON && strings.HasPrefix(line, "{") {
		fmt.Fprintf(n.dev.stderr, "%s,\"process\":%q}\n", object, from)
		return
	}
	fmt.Fprintf(n.dev.stderr, "%s process=%s\n", line, from)
}
