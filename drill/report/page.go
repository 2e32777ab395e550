package report

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"io"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits of what the page shows. The rest is in report.json.
const (
	maxRounds    = 2000
	maxIncidents = 1000
	maxLeaders   = 2000
	maxRunes     = 400 // of one text
)

var (
	//go:embed page/*.html
	pageFiles embed.FS
	//go:embed page/page.css
	pageStyle template.CSS

	pageTemplate = template.Must(template.New("").Funcs(template.FuncMap{
		"plain": plain, "number": number, "took": took, "clock": clock, "share": share, "longest": longest,
		"tile": func(name, value, remark, class string) tile { return tile{name, value, remark, class} },
		"verdict": func(broken any) string {
			return map[bool]string{true: "good", false: "bad"}[fmt.Sprint(broken) == "0"]
		},
		"severity": func(kind string) string { return severities[kind] },
		"form":     func(kind string) string { return forms[severities[kind]] },
		"utc":      func(at time.Time) string { return at.UTC().Format(time.RFC1123) },
		"ms":       func(seconds float64) float64 { return seconds * 1000 },
		"sub":      func(to, from float64) float64 { return (to - from) * 1000 },
		"add":      func(a, b int) int { return a + b },
	}).ParseFS(pageFiles, "page/*.html"))
)

// tile is a headline figure on the page. Class is "good", "bad" or "".
type tile struct{ Name, Value, Remark, Class string }

func longest(name string, of Spread) tile {
	if of.Count == 0 {
		return tile{Name: name, Value: "–", Remark: "none seen"}
	}
	return tile{Name: name, Value: took(of.MaxMS), Remark: "median " + took(of.MedianMS) + " of " + number(of.Count)}
}

type view struct {
	*Report
	Style    template.CSS
	Timeline *timeline
	Omitted  []string
}

// Page writes the report as one HTML file, which needs no other file, no script and no network.
// Texts that came from the cluster are shown as they are, whatever they contain.
func Page(w io.Writer, r *Report) error {
	shown := *r
	shown.Passed = r.Passed && len(r.Objections()) == 0
	v := view{Report: &shown, Style: pageStyle}
	shown.Rounds = first(&v, r.Rounds, maxRounds, "rounds")
	shown.Incidents = first(&v, r.Incidents, maxIncidents, "incidents")
	shown.Leaders = first(&v, r.Leaders, maxLeaders, "leader changes")
	v.Timeline = newTimeline(&shown)
	var page bytes.Buffer
	if err := pageTemplate.ExecuteTemplate(&page, "page", v); err != nil {
		return fmt.Errorf("the page of the report: %w", err)
	}
	_, err := page.WriteTo(w)
	return err
}

// first returns as much of a list as the page shows, and notes what it does not.
func first[T any](v *view, list []T, most int, name string) []T {
	if len(list) <= most {
		return list
	}
	v.Omitted = append(v.Omitted, fmt.Sprintf("Of %s %s, the first %s are shown.", number(len(list)), name,
		number(most)))
	return list[:most]
}

// plain makes a text from elsewhere fit to be shown: without control and formatting characters, which could reverse its
// direction, and not too long.
func plain(text string) string {
	runes := []rune(strings.ToValidUTF8(text, string(utf8.RuneError)))
	if len(runes) > maxRunes {
		runes = append(runes[:maxRunes], '…')
	}
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t':
			return ' '
		case !unicode.IsPrint(r) && r != '\u00a0':
			return utf8.RuneError
		}
		return r
	}, string(runes))
}

// number writes 1234567 as 1,234,567.
func number(n any) string {
	digits := fmt.Sprint(n)
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + "," + digits[at:]
	}
	return digits
}

// share formats part as a percentage of whole. It returns "" if whole is 0.
func share(part, whole uint64) string {
	percent := 100 * float64(part) / float64(whole)
	switch {
	case whole == 0:
		return ""
	case part > 0 && percent < 0.01:
		return "less than 0.01 %"
	case part < whole && percent > 99.9:
		return "more than 99.9 %"
	case percent < 10:
		return fmt.Sprintf("%.2g %%", percent)
	}
	return fmt.Sprintf("%.3g %%", percent)
}

// took writes a duration in milliseconds with about three digits.
func took(ms float64) string {
	switch {
	case ms <= 0:
		return "0 ms"
	case ms < 9.995:
		return fmt.Sprintf("%.2f ms", ms)
	case ms < 99.95:
		return fmt.Sprintf("%.1f ms", ms)
	case ms < 999.5:
		return fmt.Sprintf("%.0f ms", ms)
	case ms < 9995:
		return fmt.Sprintf("%.2f s", ms/1000)
	case ms < 119_950:
		return fmt.Sprintf("%.1f s", ms/1000)
	}
	seconds := int(math.Round(ms / 1000))
	if seconds >= 3600 {
		return fmt.Sprintf("%d h %d min", seconds/3600, seconds/60%60)
	}
	return fmt.Sprintf("%d min %d s", seconds/60, seconds%60)
}

// clock writes a time since the drill began, to a tenth of a second.
func clock(seconds float64) string {
	tenths := int(math.Round(seconds * 10))
	return wholeClock(tenths/10) + "." + strconv.Itoa(tenths%10)
}

func wholeClock(seconds int) string {
	if seconds < 3600 {
		return fmt.Sprintf("%d:%02d", seconds/60, seconds%60)
	}
	return fmt.Sprintf("%d:%02d:%02d", seconds/3600, seconds/60%60, seconds%60)
}
