package main

import "testing"

func TestHintsGetSudo(t *testing.T) {
	for text, want := range map[string]string{
		"stop it now:\n  systemctl disable --now dems-node": "stop it now:\n  sudo systemctl disable --now dems-node",
		"demsd recover --to a && demsd restore --from a":    "sudo demsd recover --to a && sudo demsd restore --from a",
		"  demsctl --user BRSM:maria import programme.csv":  "  sudo demsctl --user BRSM:maria import programme.csv",
		"run sudo demsd join":                               "run sudo demsd join",
		"# The flags of demsctl as variables":               "# The flags of demsctl as variables",
		"/usr/bin/systemctl start":                          "/usr/bin/systemctl start",
	} {
		if got := addSudo(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
