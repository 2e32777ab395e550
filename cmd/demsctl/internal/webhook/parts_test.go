package webhook

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestPartsHaveEachElementOnce(t *testing.T) {
	type message struct {
		ID          string
		A, B, Whole []string
		Part, Parts int
	}

	rapid.Check(t, func(t *rapid.T) {
		texts := rapid.SliceOfN(rapid.StringMatching(`["\]a,]{0,9}`), 0, 150)
		whole := message{ID: "<é>", A: texts.Draw(t, "a"), B: texts.Draw(t, "b"), Whole: []string{"x", "y"}}
		size := rapid.IntRange(150, 2000).Draw(t, "size")
		object, _ := json.Marshal(map[string]any{"id": whole.ID, "a": whole.A, "b": whole.B, "whole": whole.Whole})

		parts, err := Split(object, size, "a", "b")
		if err != nil || parts == nil && len(object) > size {
			t.Fatalf("%d bytes are not divided: %v", len(object), err)
		}

		var joined message
		for i, part := range parts {
			var got message
			if err := json.Unmarshal(part, &got); err != nil || len(part) > size || len(part) > len(parts[0]) {
				t.Fatalf("%s: %d bytes after %d, %v", part, len(part), len(parts[0]), err)
			}
			if fmt.Sprint(got.ID, got.Whole, got.Part, got.Parts) != fmt.Sprint(whole.ID, whole.Whole, i+1, len(parts)) {
				t.Fatalf("part %d is %s", i+1, part)
			}
			joined.A, joined.B = append(joined.A, got.A...), append(joined.B, got.B...)
		}
		if parts != nil && (!slices.Equal(joined.A, whole.A) || !slices.Equal(joined.B, whole.B)) {
			t.Fatalf("the parts have %q and %q", joined.A, joined.B)
		}
	})
}

func TestListWithinAMemberIsDivided(t *testing.T) {
	const x, y = `"xxxxxxxxxxxxxxxxxxxx"`, `"y"`
	parts, err := Split([]byte(`{"a":{"list":[`+x+`,`+y+`],"n":1},"b":{"list":[2]},"c":{"n":3}}`), 10, "a.list", "c.list")

	const form = `{"b":{"list":[2]},"c":{"n":3},"part":%d,"parts":2,"a":{"n":1,"list":[%s]}}`
	if err != nil || len(parts) != 2 || string(parts[0]) != fmt.Sprintf(form, 1, x) || string(parts[1]) != fmt.Sprintf(form, 2, y) {
		t.Errorf("%s, %v", parts, err)
	}
}

func TestWhatCannotBeDivided(t *testing.T) {
	long := `"` + strings.Repeat("x", 100) + `"`
	for object, isJSON := range map[string]bool{
		`{"a":[` + long + `]}`: true, `{"a":` + long + `}`: true, `{}`: true, `[1,2]`: false, `{"a":[1,`: false, ``: false,
	} {
		if parts, err := Split([]byte(object), 10, "a"); parts != nil || isJSON != (err == nil) {
			t.Errorf("%s: %s, %v", object, parts, err)
		}
	}
}
