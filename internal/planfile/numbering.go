package planfile

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/width"

	"dems/internal/sheet/when"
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

// stepBetween returns how far the numbers of two labels are apart, or 0 if they cannot be compared.
func stepBetween(left, right string) int {
	leftStem, a := numbered(left)
	rightStem, b := numbered(right)
	if leftStem != rightStem || a < 0 || b < 0 {
		return 0
	}
	return max(a-b, b-a)
}

// stepsOf returns the step after each label but the last.
func stepsOf(labels []string) (steps []int) {
	for i, label := range labels[1:] {
		steps = append(steps, stepBetween(labels[i], label))
	}
	return steps
}

// leadOfTwos returns how many more steps are of two than of one.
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

// jumps returns the indexes of the labels before which a row's numbers jump. A step of two is no jump among mostly odd
// or even numbers, and no step is if a longer row has it throughout.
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
		turns := to-from == 2 && stepBetween(labels[from], labels[to]) == 1 // 3,1,2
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
	likeDate  = regexp.MustCompile(`^(?:\pL{3,}[-. ]+\d\d?|\d\d?[-. ]+\pL{3,}\.?|\d\d?月\d\d?日)$`)
)

// findFalseLabel returns the index of a row's first label that seems to be meant as a range, and the cause. It returns
// -1 if there is none. A1-12 is a label beside A1-13.
func findFalseLabel(labels []string) (int, string) {
	const leapYear = 2000

	stems := make(map[string]int)
	for _, label := range labels {
		stem, _ := numbered(label)
		stems[stem]++
	}

	for i, label := range labels {
		if stem, _ := numbered(label); stem != "" && stems[stem] == 1 && likeRange.MatchString(label) {
			return i, "this would be the label of one place; write a range with both ends alike, as in 1-12 or A1-A12"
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
