package input

import "testing"

func TestEnvFileKeepsValues(t *testing.T) {
	for _, value := range []string{"BRS=Bristol", `Zoë's "Old" Vic`, "$5 `now` #1 100%", `a\`, `'a'`, `"`, " a "} {
		if file := EnvFile("").With(map[string]string{"A": value}); file.Get("A") != value {
			t.Errorf("%q comes back from %q as %q", value, file, file.Get("A"))
		}
	}
}

func TestEnvFileKeepsOtherLines(t *testing.T) {
	file := EnvFile("#A=0\nA=1\n B = 'two words' \r\nA=3\nC=4\nD=5")
	got := file.With(map[string]string{"A": "1", "B": "two words", "C": ""})
	if want := EnvFile("#A=0\n B = 'two words' \r\nD=5\nA=1\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
