package host

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"dems/internal/program/safetext"
	"dems/internal/stored/durable"
)

// certbotCopies maps the front end's variables to the paths of its copies of certbot's certificate and key. It needs
// copies because only root can read certbot's own files.
var certbotCopies = map[string]string{"DEMSD_TLS_CERT": configDir + "/certbot.crt", "DEMSD_TLS_KEY": configDir + "/certbot.key"}

// certbotHook returns the path for a certbot deploy hook if --tls-cert is a file that certbot manages, and otherwise
// "". certbot keeps its certificates in DIR/live/NAME and its hooks in DIR/renewal-hooks, where DIR is usually
// /etc/letsencrypt.
func (s *setup) certbotHook() string {
	live := filepath.Dir(filepath.Dir(s.FrontEnd["DEMSD_TLS_CERT"]))
	home := filepath.Dir(live)
	isCertbots := filepath.Base(home) == "letsencrypt" || exists(filepath.Join(home, "renewal-hooks"))
	if filepath.Base(live) != "live" || !isCertbots {
		return ""
	}
	return filepath.Join(home, "renewal-hooks", "deploy", "dems")
}

// installHook writes the deploy hook, which copies the certificate and its key after every renewal, and runs it once.
func (s *setup) installHook(ctx context.Context) error {
	script := "#!/bin/sh\n# demsd setup has written this deploy hook. The front end notices new files by itself.\nset -e\n" +
		fmt.Sprintf("group=$(stat --format %%g %s)\n", safetext.ShellWord(s.Root+pkiDir))
	for _, name := range []string{"DEMSD_TLS_KEY", "DEMSD_TLS_CERT"} {
		script += fmt.Sprintf("install --group \"$group\" --mode 640 %s %s\n",
			safetext.ShellWord(s.FrontEnd[name]), safetext.ShellWord(s.Root+certbotCopies[name]))
	}

	hook := s.certbotHook()
	if err := os.MkdirAll(filepath.Dir(hook), 0o755); err != nil {
		return err
	}
	if err := durable.Write(hook, 0o755, []byte(script)); err != nil {
		return err
	}
	if output, err := exec.CommandContext(ctx, "/bin/sh", hook).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", hook, err, output)
	}
	return nil
}
