package host

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"dems/internal/program/quote"
	"dems/internal/stored/durable"
)

// certbotCopies are the front end's copies of certbot's files, which only root can read.
var certbotCopies = map[string]string{"DEMSD_TLS_CERT": configDir + "/certbot.crt", "DEMSD_TLS_KEY": configDir + "/certbot.key"}

// certbotHook returns the path of a deploy hook if the operator names a certificate of certbot, and otherwise "".
// certbot keeps those in live/NAME, beside its folder renewal-hooks.
func (s *setup) certbotHook() string {
	live := filepath.Dir(filepath.Dir(s.FrontEnd["DEMSD_TLS_CERT"]))
	home := filepath.Dir(live)
	isCertbots := filepath.Base(home) == "letsencrypt" || exists(filepath.Join(home, "renewal-hooks"))
	if filepath.Base(live) != "live" || !isCertbots {
		return ""
	}
	return filepath.Join(home, "renewal-hooks", "deploy", "dems")
}

// installHook has certbot copy its files after every renewal, and copies them now.
func (s *setup) installHook(ctx context.Context) error {
	script := "#!/bin/sh\n# demsd setup has written this deploy hook. The front end notices new files by itself.\nset -e\n" +
		fmt.Sprintf("group=$(stat --format %%g %s)\n", quote.Shell(s.Root+pkiDir))
	for _, name := range []string{"DEMSD_TLS_KEY", "DEMSD_TLS_CERT"} {
		script += fmt.Sprintf("install --group \"$group\" --mode 640 %s %s\n",
			quote.Shell(s.FrontEnd[name]), quote.Shell(s.Root+certbotCopies[name]))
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
