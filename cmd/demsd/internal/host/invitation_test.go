package host

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"dems/cluster"
)

func written(t testing.TB, files map[string][]byte) string {
	var text strings.Builder
	made := invitation{Version: "1", Cluster: cluster.ID{1}, Members: map[cluster.NodeID]string{"n1": "a:1"}, Files: files}
	if err := made.write(&text); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestInvitationArrivesWholeOrNotAtAll(t *testing.T) {
	files := map[string][]byte{tokenKey: []byte("secret")}
	text := written(t, files)
	whole, err := readInvitation(strings.NewReader("Welcome!\n"+strings.ReplaceAll(text, "\n", "\r\n")), "1")
	if err != nil || !reflect.DeepEqual(whole.Files, files) {
		t.Fatalf("after a greeting: %v, %v", whole, err)
	}

	for _, before := range []string{"no line feed", "\x1b[0m", "password\n", "-----BEGIN OTHER-----\nAAAA\n-----END OTHER-----\n"} {
		if got, err := readInvitation(strings.NewReader(before+text+"bye"), "1"); err != nil || !reflect.DeepEqual(got, whole) {
			t.Errorf("after %q: %v", before, err)
		}
	}

	for i := range len(text) - 1 {
		if _, err := readInvitation(strings.NewReader(text[:i]), "1"); err == nil {
			t.Errorf("the first %d bytes are accepted", i)
		}
		damaged := []byte(text)
		damaged[i] ^= 1
		if got, err := readInvitation(bytes.NewReader(damaged), "1"); err == nil && !reflect.DeepEqual(got, whole) {
			t.Errorf("damage to byte %d gives %v", i, got)
		}
	}

	if _, err := readInvitation(strings.NewReader(text), "2"); err == nil || !strings.Contains(err.Error(), "same package") {
		t.Errorf("another version: %v", err)
	}
	for _, name := range []string{"/srv/file", configDir + "/../file", configDir + "-other/file", "file"} {
		if _, err := readInvitation(strings.NewReader(written(t, map[string][]byte{name: nil})), "1"); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestSettingsTravelWithTheirFiles(t *testing.T) {
	h := &Host{Root: t.TempDir()}
	for name, content := range map[string]string{
		authorityKey: "", authorityDir + "/ca.crt": "", tokenKey: "", pkiDir + "/ca.crt": "", pkiDir + "/tokens.pub": "",
		pkiDir + "/n1.key": "stays", "/srv/shop.json": "keys", mailDir + "/password": "secret",
		pkiDir + "/accounts.key": "from an old key",
		"/opt/issuers.json":      `[{"issuer": "shop", "keys": "ROOT/srv/shop.json"}]`,
		nodeConf:                 "DEMSD_ID=n1\nDEMSD_METRICS_LISTEN=10.0.0.1:9000\nDEMSD_LOG_LEVEL=warn\n",
		frontEndConf: "DEMSD_LISTEN=10.0.0.1:443\nDEMSD_ISSUERS=ROOT/opt/issuers.json\n" +
			"DEMSD_SMTP=smtp://box@mail.test\nDEMSD_SMTP_PASSWORD_FILE=ROOT/etc/dems/mail/password\n",
		backupConf: "DEMSCTL_COPY='scp $1 vault:'\n",
	} {
		data := []byte(strings.ReplaceAll(content, "ROOT", h.Root))
		if err := errors.Join(os.MkdirAll(filepath.Dir(h.Root+name), 0o700), os.WriteFile(h.Root+name, data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}

	var made invitation
	c, err := h.readConfig()
	if err := errors.Join(err, h.pack(t.Context(), c, &made)); err != nil {
		t.Fatal(err)
	}

	const issuers = copiesDir + "/opt/issuers.json"
	want := map[string]map[string]string{
		nodeConf: {"DEMSD_LOG_LEVEL": "warn"},
		frontEndConf: {
			"DEMSD_LISTEN": ":443", "DEMSD_ISSUERS": issuers,
			"DEMSD_SMTP": "smtp://box@mail.test", "DEMSD_SMTP_PASSWORD_FILE": mailDir + "/password",
		},
		backupConf: {"DEMSCTL_COPY": "scp $1 vault:"}, clientConf: {},
	}
	if !reflect.DeepEqual(made.Settings, want) {
		t.Errorf("settings %v", made.Settings)
	}
	if got := string(made.Files[mailDir+"/password"]); got != "secret" {
		t.Errorf("the mail password is %q", got)
	}
	namesCopy := bytes.Contains(made.Files[issuers], []byte(`"../srv/shop.json"`))
	if got := string(made.Files[pkiDir+"/accounts.key"]); got != "from an old key" {
		t.Errorf("the invitation's accounts.key is %q, want this server's", got)
	}
	if !namesCopy || string(made.Files[copiesDir+"/srv/shop.json"]) != "keys" || made.Files[pkiDir+"/n1.key"] != nil {
		t.Errorf("files %q", made.Files)
	}
	if notes := strings.Join(made.Notes, "\n"); !strings.Contains(notes, "SSH key") || !strings.Contains(notes, "METRICS") {
		t.Errorf("notes %q", notes)
	}
}

func TestOnlyAddressesOfEveryMachineTravel(t *testing.T) {
	h := &Host{Root: t.TempDir()}
	if err := os.MkdirAll(h.Root+configDir, 0o700); err != nil {
		t.Fatal(err)
	}

	for address, want := range map[string]string{
		":9100": ":9100", "0.0.0.0:9100": "0.0.0.0:9100", "[::]:9100": "[::]:9100", "localhost:9100": "localhost:9100",
		"10.0.0.1:9100": "", "first:9100": "",
	} {
		made := invitation{Settings: map[string]map[string]string{}}
		err := os.WriteFile(h.Root+nodeConf, []byte("DEMSD_METRICS_LISTEN="+address+"\n"), 0o600)
		if err := errors.Join(err, h.packSettings(nodeConf, &made)); err != nil {
			t.Fatal(err)
		}
		if got := made.Settings[nodeConf]["DEMSD_METRICS_LISTEN"]; got != want || (len(made.Notes) > 0) != (want == "") {
			t.Errorf("%s arrives as %q, with the notes %q", address, got, made.Notes)
		}
	}
}
