//go:build linux

package release

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/release"
	"dems/test/testport"
	"dems/test/testscale"
)

var freeze = flag.String("freeze", "", "write the promises of the release with this `commit` into test/frozen/testdata")

// offer is what a version offers to its users.
type offer struct {
	exported string // the file in which apidiff describes its Go names
	lines    promises
}

// TestReleasedInterface checks that this version only adds to each release: exported Go names and
// signatures, commands, flags, routes, JSON fields and metrics.
//
// A release's Go names come from its source, and the rest from a frozen file, so its binaries are not needed. The releases
// that are built anyway are also asked directly, which covers any kind of promise that is newer than their files.
func TestReleasedInterface(t *testing.T) {
	t.Parallel()
	if *freeze != "" {
		freezePromises(t, *freeze)
		return
	}

	tools := t.TempDir()
	apidiff := filepath.Join(tools, "apidiff")
	harness.BuildCached(t, tools, apidiff, apidiffTool)

	offerOf := func(t *testing.T, source, programs string, level int) offer {
		return offer{goNamesOf(t, apidiff, source), interfaceOf(t, source, programs, level)}
	}
	releasedOffer := func(t *testing.T, r release.Release) offer {
		return offer{releasedGoNames(t, apidiff, r), frozenPromises(t, r)}
	}
	broken := func(t *testing.T, promised, offered offer) string {
		report := harness.RunTool(t, "", "env", "GOGC=300", apidiff, "-m", "-incompatible", promised.exported, offered.exported)
		return withoutNewLevel(report) + promised.lines.brokenBy(offered.lines)
	}

	harness.Demsmirror(t) // builds it beside the other programs
	today := offerOf(t, "../..", harness.Programs, harness.HighestLevel)
	for _, r := range release.All {
		t.Run(r.Version+" is kept", func(t *testing.T) {
			promised := releasedOffer(t, r)
			if slices.Contains(harness.BuiltReleases, r) {
				maps.Copy(promised.lines, builtPromises(t, r))
			}
			if report := broken(t, promised, today); report != "" {
				t.Errorf("removed or changed since %s:\n%s", r.Commit, report)
			}
		})
	}

	if !testscale.Full {
		return
	}

	// This tests the comparison, so one release is enough.
	t.Run("breaks are found", func(t *testing.T) {
		first := release.All[0]
		source := harness.ReleasedSource(t, first)
		for _, change := range breakingChanges {
			file := filepath.Join(source, change.file)
			text, err := os.ReadFile(file)
			harness.MustSucceed(t, err)
			harness.MustSucceed(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(text), change.from, change.to)), 0o644))
		}
		changed := t.TempDir()
		harness.RunTool(t, source, "go", "build", "-o", changed, "./cmd/...")

		report := broken(t, releasedOffer(t, first), offerOf(t, source, changed, first.Level))
		for _, change := range breakingChanges {
			if !strings.Contains(report, change.reported) {
				t.Errorf("%q is not in the report:\n%s", change.reported, report)
			}
		}
	})
}

// withoutNewLevel removes the line from a report of apidiff that says that cluster.MaxLevel has grown.
func withoutNewLevel(report string) string {
	lines := strings.Split(report, "\n")
	for level := 1; level < harness.HighestLevel; level++ {
		grown := fmt.Sprintf("- ./cluster.MaxLevel: value changed from %d to %d", level, harness.HighestLevel)
		lines = slices.DeleteFunc(lines, func(line string) bool { return line == grown })
	}
	return strings.Join(lines, "\n")
}

// brokenBy returns a line for each promise that offered lacks, and for each request field that it newly requires.
func (p promises) brokenBy(offered promises) string {
	var report []string
	for promise := range p {
		_, isRequirement := requirementOf(promise)
		isOffered := offered[promise] || offered[movedFields[promise]] || offered[renamedOwners.Replace(promise)]
		if !isOffered && !isRequirement && !offered.widens(promise) && !offered.raisesMaximum(promise) {
			report = append(report, "\n- "+promise)
		}
	}
	for line := range offered {
		if object, isRequirement := requirementOf(line); isRequirement && p[object] && !p[line] {
			report = append(report, "\n+ "+line)
		}
	}
	slices.Sort(report)
	return strings.Join(report, "")
}

// movedFields has the JSON fields whose structs have left a package, each with the promise that keeps it now.
var movedFields = map[string]string{
	"JSON field first in node/internal/render":            "JSON field first in node/internal/rendered",
	"JSON field from in node/internal/render":             "JSON field from in node/internal/rendered",
	"JSON field next in node/internal/render":             "JSON field next in node/internal/rendered",
	"JSON field skip in node/internal/render":             "JSON field skip in node/internal/rendered",
	"JSON field stage in node/internal/render":            "JSON field stage in node/internal/rendered",
	"JSON field from in node/storage":                     "JSON field from in node/internal/rendered",
	"JSON field next in node/storage":                     "JSON field next in node/internal/rendered",
	"JSON field planID in frontend/rest/internal/imports": "JSON field planID in .",
	"JSON field level in cmd/demsctl/internal/sheets":     "JSON field level in cmd/internal/cli",
	"JSON field level in cmd/demsctl":                     "JSON field level in cmd/internal/cli",
}

// renamedOwners rewrites the promise of a JSON field whose internal package or type has a new name.
var renamedOwners = strings.NewReplacer(
	" in internal/importer.Trial", " in internal/importer.Forecast",
)

// typeValue matches the promise that a field can be one of the three built-in event types.
var typeValue = regexp.MustCompile(`^(.* properties (?:e|newE|oldE)ventType) enum \w+$`)

// requestMaximum matches the largest value of a request field.
var requestMaximum = regexp.MustCompile(`^(.* requestBody content .* maximum )(\d+)$`)

// raisesMaximum reports whether a promise is gone only because a request may now give a larger value.
func (p promises) raisesMaximum(promise string) bool {
	promised := requestMaximum.FindStringSubmatch(promise)
	if promised == nil {
		return false
	}

	before, _ := strconv.ParseFloat(promised[2], 64)
	for line := range p {
		if text, found := strings.CutPrefix(line, promised[1]); found {
			after, _ := strconv.ParseFloat(text, 64)
			return after > before
		}
	}
	return false
}

// widens reports whether a promise is gone only because custom event types and seating plans were added. A cluster that
// uses neither still behaves as promised. There are three cases:
//
//   - An item's seats no longer default to 1, but to the number of its places.
//   - An event type is any string, instead of one from a list.
//   - An export line need not have an event, because types and plans have lines too.
func (p promises) widens(promise string) bool {
	if item, isDefault := strings.CutSuffix(promise, " properties seats default 1"); isDefault {
		return p[item+" properties seats"] && p[item+" properties places"]
	}
	if match := typeValue.FindStringSubmatch(promise); match != nil {
		member := match[1]
		listedValue := member + " enum "
		for line := range p {
			if strings.HasPrefix(line, listedValue) {
				return false
			}
		}
		return p[member+" type string"]
	}

	const exportLine = "route get /v1/export responses 200 content application/x-ndjson x-itemSchema"
	member := strings.TrimPrefix(promise, exportLine+" required ")
	return (member == "eventID" || member == "eventType") && p[exportLine+" properties "+member]
}

// requirementOf reports whether a line says that a field of a request is required, and of which object.
// Programs break when such a line is added, not when it is removed.
func requirementOf(line string) (object string, isRequirement bool) {
	object, _, isRequired := strings.Cut(line, " required ")
	return object, isRequired && strings.Contains(object, " requestBody content ")
}

// breakingChanges are edits of the source of the first release, one for each kind of promise.
var breakingChanges = []struct{ file, from, to, reported string }{
	{"test/race/off.go", "Slowdown", "slowdown", "Slowdown: removed"},
	{"frontend/rest/config.go", "Config) *http.Server", "Config, _ ...int) *http.Server", "NewServer: changed"},
	{"cmd/demsctl/replace.go", `"wait-timeout"`, `"patience"`, "flag demsctl cluster replace --wait-timeout"},
	{"cmd/demsd/pki.go", `"renew"`, `"refresh"`, "command demsd pki renew"},
	{"cmd/demsctl/snapshot.go", `json:"votes`, `json:"voices`, "JSON field votes in cmd/demsctl"},
	{"client/userlog.go", `json:"response`, `json:"answer`, "user log of addEvent: response"},
	{"frontend/rest/routes.go", `"/v1/votes"`, `"/v1/voices"`, `route="/v1/votes"`},
	{"frontend/rest/openapi.json", `"strikes"`, `"misses"`, "properties nodes items properties strikes"},
	{"frontend/rest/openapi.json", `"required": ["capacity"]`, `"required": ["capacity", "hall"]`, "required hall"},
	{"frontend/rest/metrics.go", "_problems_total", "_errors_total", "metric dems_frontend_problems_total"},
}

// promises is a set of lines, each of which names something that users may rely on.
type promises map[string]bool

// interfaceOf asks the programs of a version for what they offer, and reads its source.
func interfaceOf(t *testing.T, source, programs string, level int) promises {
	p := promises{}
	p.addCommand(t, programs, "demsd")
	p.addCommand(t, programs, "demsctl")
	if _, err := os.Stat(filepath.Join(source, "cmd/demsmirror")); err == nil { // the early releases lack it
		p.addCommand(t, programs, "demsmirror")
	}
	p.addJSONFields(t, source)

	program, metrics := filepath.Join(programs, "demsd"), testport.Address(t)
	c := &harness.ProcessCluster{
		Cluster:     harness.NewCluster(t, t.TempDir(), 1),
		Programs:    map[string]string{"n1": program, "fe1": program},
		Environment: []string{"DEMSD_METRICS_LISTEN=" + metrics},
	}
	c.StartAll()
	defer c.Close()

	p.addMetrics(t, &c.Cluster)
	p.addMetrics(t, &harness.Cluster{URL: "http://" + metrics, Client: c.Client})

	var document map[string]any
	harness.MustSucceed(t, c.Decode("/openapi.json", &document))
	p.addRoutes(document)
	p.addUserLog(t, programs, level, &c.Cluster)
	return p
}

var (
	commandsInHelp = regexp.MustCompile(`(?sm)^(?:Available Commands|Additional Commands|Commands for [^\n]+):\n(.*?)\n\n`)
	flagInHelp     = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[\w-]+)( \S+)?  `)
)

// addCommand adds a command, its flags and its subcommands.
func (p promises) addCommand(t *testing.T, programs, command string) {
	words := strings.Fields(command)
	help := harness.RunTool(t, "", filepath.Join(programs, words[0]), append(words[1:], "--help")...)
	p["command "+command] = true

	_, flags, _ := strings.Cut(help, "\nFlags:\n")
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

	for _, list := range commandsInHelp.FindAllStringSubmatch(help, -1) {
		for line := range strings.Lines(list[1]) {
			p.addCommand(t, programs, command+" "+strings.Fields(line)[0])
		}
	}
}

// addJSONFields adds the names in the struct tags of each package. They cover the JSON that OpenAPI
// does not describe: files, and the output of demsctl.
func (p promises) addJSONFields(t *testing.T, source string) {
	types := map[string]*ast.TypeSpec{} // the exported ones, by folder and name
	harness.MustSucceed(t, fs.WalkDir(os.DirFS(source), ".", func(name string, _ fs.DirEntry, err error) error {
		if name == "test" {
			return fs.SkipDir
		}
		if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}

		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(source, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		name = packageGroup.ReplaceAllString(name, "internal/")
		name = strings.Replace(name, "frontend/rest/internal/outbox/", "frontend/internal/outbox/", 1) // where 0.11.0 has it
		for node := range ast.Preorder(file) {
			if defined, ok := node.(*ast.TypeSpec); ok && defined.Name.IsExported() {
				types[path.Dir(name)+"."+defined.Name.Name] = defined
			}
		}
		// addUserLog and addRoutes cover the JSON of these two packages, whether or not it comes from structs.
		if folder := path.Dir(name); folder != "client" && folder != "frontend/rest" {
			p.addTags(file, folder)
		}
		// demsctl prints the structs of these packages.
		if path.Dir(name) == "internal/importer" || strings.HasPrefix(name, "cmd/demsctl/internal/") {
			p.addTags(file, "cmd/demsctl")
		}
		return nil
	}))

	for owner, defined := range types {
		p.addTags(defined, owner)
		if strings.HasPrefix(owner, "internal/") { // only demsctl prints these, and their fields are listed under cmd/demsctl
			continue
		}
		for _, name := range embeddedIn(defined) {
			if inner := types[strings.TrimSuffix(owner, defined.Name.Name)+name]; inner != nil {
				p.addTags(inner, owner)
			}
		}
	}
}

// packageGroup matches the folders that group the shared packages. A package keeps its JSON fields when it moves into one.
var packageGroup = regexp.MustCompile(`^internal/(importing|network|oracle|peer|program|stored)/`)

// embeddedIn returns the types of the same package that outer embeds, and whose JSON fields it therefore has.
func embeddedIn(outer *ast.TypeSpec) (names []string) {
	defined, isStruct := outer.Type.(*ast.StructType)
	if !isStruct {
		return nil
	}

	for _, field := range defined.Fields.List {
		if name, isLocal := field.Type.(*ast.Ident); isLocal && field.Names == nil && field.Tag == nil {
			names = append(names, name.Name)
		}
	}
	return names
}

// addTags adds the JSON names of all struct fields in within. owner is their package or type.
func (p promises) addTags(within ast.Node, owner string) {
	for node := range ast.Preorder(within) {
		field, ok := node.(*ast.Field)
		if !ok || field.Tag == nil {
			continue
		}
		name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json"), ",")
		if name != "" && name != "-" {
			p["JSON field "+name+" in "+owner] = true
		}
	}
}

// addUserLog runs the operations of demsctl and adds the fields of their records in the user log.
func (p promises) addUserLog(t *testing.T, programs string, level int, c *harness.Cluster) {
	logs := t.TempDir()
	demsctl := []string{
		"DEMS_KEY=" + c.TokenKey(), filepath.Join(programs, "demsctl"),
		"--endpoint", c.URL, "--timeout", "1m", "--log-dir", logs, "--user", "TORM0001",
	}
	commands := []string{
		"event add seminar/TORM100530 --capacity 1",
		"event add seminar/TORA100530 --capacity 1",
		"event list seminar",
		"event list --city TOR --from 2030-05-01 --until 2030-05-31 --available",
		"book seminar/TORM100530 --customer MTLC0001",
		"swap --from seminar/TORM100530 --to seminar/TORA100530 --customer MTLC0001",
		"schedule --customer MTLC0001",
		"cancel seminar/TORA100530 --customer MTLC0001",
		"event remove seminar/TORM100530 --bookings cancel",
	}
	if level >= 2 {
		commands = append(commands,
			"event add seminar/TORE100530 --capacity 1 --title Hamlet --venue Globe --start-time 19:30 --offer-seconds 600",
			"hold seminar/TORE100530 --customer MTLC0001",
			"waitlist join seminar/TORE100530 --customer MTLC0002",
			"waitlist list seminar/TORE100530",
			"waitlist leave seminar/TORE100530 --customer MTLC0002",
			"release seminar/TORE100530 --customer MTLC0001")
	}
	if level >= 3 {
		commands = append(commands,
			"type add play --label Play",
			"event add play/TOR:gala --date 2031-02-01 --capacity 9 --seats-per-customer 4 --categories pit=9 --paid",
			"order put cart play/TOR:gala/pit=2 --customer TORC:ann --hold-seconds 600",
			"order put cart play/TOR:gala/pit=2 --customer TORC:ann",
			"order show cart --customer TORC:ann",
			"order cancel cart --customer TORC:ann")
	}
	if level >= 10 {
		commands = append(commands,
			"contact put TORC:ann --name Ann --email ann@example.org",
			"contact show TORC:ann",
			"contact find ann",
			"contact erase TORC:ann")
	}
	for _, command := range commands {
		harness.RunTool(t, "", "env", slices.Concat(demsctl, strings.Fields(command))...)
	}

	log, err := os.ReadFile(filepath.Join(logs, "TORM0001.log"))
	harness.MustSucceed(t, err)
	for line := range bytes.Lines(log) {
		var record map[string]any
		harness.MustSucceed(t, json.Unmarshal(line, &record))
		for name, value := range record {
			p[fmt.Sprintf("user log of %s: %s, a %T", record["op"], name, value)] = true
		}
	}
}

var versionLabel = regexp.MustCompile(`version="[^"]*"`)

// addMetrics adds the type and the series of each metric. A front end has a series for each route
// that it really serves.
func (p promises) addMetrics(t *testing.T, server *harness.Cluster) {
	status, body, err := server.Get("/metrics")
	if err != nil || status != http.StatusOK {
		t.Fatalf("%s/metrics: status %d, %v", server.URL, status, err)
	}

	for line := range strings.SplitSeq(string(body), "\n") {
		if declaration, found := strings.CutPrefix(line, "# TYPE "); found {
			p["metric "+declaration] = true
		} else if strings.HasPrefix(line, "dems_") {
			series := line[:strings.LastIndexByte(line, ' ')]
			p["series "+versionLabel.ReplaceAllString(series, "version")] = true
		}
	}
}

// addRoutes adds the parameters, statuses, headers and fields of every route of an OpenAPI document.
func (p promises) addRoutes(document map[string]any) {
	for route, value := range document["paths"].(map[string]any) {
		methods := value.(map[string]any)
		for method, operation := range methods {
			if method != "parameters" {
				at := "route " + method + " " + route
				p.addOpenAPI(document, at, operation)
				p.addOpenAPI(document, at+" parameters", methods["parameters"])
			}
		}
	}
}

// addOpenAPI adds the path to every value below a part of the document. It follows references and
// ignores prose and the order of lists.
func (p promises) addOpenAPI(document map[string]any, at string, part any) {
	switch part := part.(type) {
	case nil:
	case []any:
		for _, element := range part {
			p.addOpenAPI(document, at, element)
		}
	case map[string]any:
		if name, isParameter := part["name"].(string); isParameter {
			at += " " + name
		}
		p[at] = true

		for key, value := range part {
			switch key {
			case "description", "summary", "example", "examples", "tags":
			case "pattern", "minLength", "maxLength": // accepting more breaks nobody
			case "security": // frozen.TestLogInBulk and the tests of package rest check the permissions
			case "$ref":
				var target any = document
				for _, name := range strings.Split(value.(string), "/")[1:] {
					target = target.(map[string]any)[name]
				}
				p.addOpenAPI(document, at, target)
			case "allOf":
				p.addOpenAPI(document, at, value)
			default:
				p.addOpenAPI(document, at+" "+key, value)
			}
		}
	default:
		p[fmt.Sprint(at, " ", part)] = true
	}
}
