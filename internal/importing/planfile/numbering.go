package planfile

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/width"

	"dems/internal/importing/sheet/when"
)

// numbered returns the last number of a label, and the text before it. The number is -1 if there is none.
func numbered(label string) (stem string, number int) {
	label = strings.TrimRightFunc(width.Fold.String(label), func(r rune) bool { return r < '0' || r > '9' })
	stem = strings.TrimRight(label, "0123456789")
	number, err := strconv.Atoi(label[len(stem):])
	if err != nil {
		return "", -1
	}
	return stem, number
}

const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

// lettered returns the index in the alphabet of the letter that ends a label, or -1, and the text before it.
func lettered(label string) (stem string, letter int) {
	label = strings.ToUpper(width.Fold.String(label))
	last := len(label) - 1
	return label[:last], strings.IndexByte(alphabet, label[last])
}

// lettersBetween returns the letters between two labels such as B and F, 7B and 7F, or BB and FF.
func lettersBetween(left, right string) (letters string, isLettered bool) {
	leftStem, a := lettered(left)
	rightStem, b := lettered(right)
	if a < 0 || b < 0 || a == b {
		return "", false
	}

	isDoubled := leftStem == alphabet[a:a+1] && rightStem == alphabet[b:b+1]
	return alphabet[min(a, b)+1 : max(a, b)], leftStem == rightStem || isDoubled
}

// namesSides reports whether the letters of a row stand for left, centre and right, or for the points of the compass.
func namesSides(labels []string) bool {
	var letters []byte
	for _, label := range labels {
		if _, letter := lettered(label); letter >= 0 {
			letters = append(letters, alphabet[letter])
		}
	}
	return strings.Trim(string(letters), "LCMR") == "" || strings.Trim(string(letters), "NESW") == ""
}

// stepBetween returns how far the numbers or letters of two labels are apart, or 0 if they cannot be compared. I and O do
// not count, since many halls skip them.
func stepBetween(left, right string) int {
	if letters, isLettered := lettersBetween(left, right); isLettered {
		return 1 + len(letters) - strings.Count(letters, "I") - strings.Count(letters, "O")
	}

	leftStem, a := numbered(left)
	rightStem, b := numbered(right)
	if leftStem != rightStem || a < 0 || b < 0 {
		return 0
	}
	return max(a-b, b-a)
}

// stepsOf returns the step after each label but the last.
func stepsOf(labels []string) []int {
	steps, hasSides := make([]int, len(labels)-1), namesSides(labels)
	for i, label := range labels[1:] {
		if _, isLettered := lettersBetween(labels[i], label); !isLettered || !hasSides {
			steps[i] = stepBetween(labels[i], label)
		}
	}
	return steps
}

// leadOfTwos returns the number of steps that are 2, minus the number that are 1. It is positive for a row that is
// mostly numbered 1,3,5.
func leadOfTwos(steps []int) (lead int) {
	for _, step := range steps {
		switch step {
		case 1:
			lead--
		case 2:
			lead++
		}
	}
	return lead
}

// jumps returns the indexes of the labels before which a row's numbering has a gap. A step above two is a gap. A step
// of two is a gap in 1,2,3,5, but not in 5,3,1,2,4, where most steps are two. A row of four or more labels with equal
// steps, such as 10,20,30,40, has no gaps.
func jumps(labels []string) (indexes []int) {
	steps := stepsOf(labels)
	if len(steps) > 2 && slices.Min(steps) == slices.Max(steps) {
		return nil
	}

	for from := 0; from < len(steps); {
		to := from
		for to < len(steps) && steps[to] <= 2 {
			to++
		}

		lead := leadOfTwos(steps[from:to])
		turns := to-from == 2 && stepBetween(labels[from], labels[to]) == 1 // as in 3,1,2, where odd meets even
		for i := from; i < to && lead <= 0 && !turns; i++ {
			if steps[i] == 2 {
				indexes = append(indexes, i+1)
			}
		}
		if to < len(steps) {
			indexes = append(indexes, to+1)
		}
		from = to + 1
	}
	return indexes
}

var (
	likeRange = regexp.MustCompile(`(?i)\d\pL? ?(?:[-–—−‑‐~…:]|\.\.+| (?:to|thru|through|bis|à) ) ?\pL*[ -]?\d`)
	likeSize  = regexp.MustCompile(`(?i)^\d+ ?(?:seats|places|chairs|spaces|plätze|sitze)$`)
	likeDate  = regexp.MustCompile(`^(?:\pL{3,}[-. ]+\d\d?|\d\d?[-. ]+\pL{3,}\.?|\d\d?月\d\d?日)$`)
)

// findFalseLabel returns the index of a row's first label that seems to be meant as a range, and the cause. It returns
// -1 if there is none. A1-12 is accepted as a label if the row has another with the same stem, such as A1-13.
func findFalseLabel(labels []string) (int, string) {
	const leapYear = 2000

	stems := make(map[string]int)
	for _, label := range labels {
		stem, _ := numbered(label)
		stems[stem]++
	}

	for i, label := range labels {
		if stem, _ := numbered(label); stem != "" && stems[stem] == 1 && likeRange.MatchString(label) {
			return i, "this would be read as the label of a single seat; write both ends of a range in the same " +
				"form, such as 1-12 or A1-A12"
		}
		if likeSize.MatchString(label) {
			return i, "this would be read as the label of a single seat; enter a range, such as 1-12"
		}
		if likeDate.MatchString(label) {
			if _, err := when.Parse(anyDigits.ReplaceAllString(label, "1"), leapYear); err == nil {
				return i, errMadeDate.Error()
			}
		}
	}
	return -1, ""
}

var anyDigits = regexp.MustCompile(`\d+`)
