package safetext

import (
	"os/exec"
	"testing"
)

func TestShell(t *testing.T) {
	for _, word := range []string{"", "dems-data/n2.old", "two words", "it's", `$HOME \ "x" *`, "é"} {
		output, err := exec.Command("sh", "-c", "printf %s "+ShellWord(word)).Output()
		if err != nil || string(output) != word {
			t.Errorf("%q became %q, %v", word, output, err)
		}
	}
	if got := ShellWord("http://127.0.0.1:8080"); got != "http://127.0.0.1:8080" {
		t.Errorf("quoted without need: %s", got)
	}
}
