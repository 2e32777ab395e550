package feed

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"dems"
	"dems/client"
)

const someCluster = "00112233445566778899aabbccddeeff"

// fileWith returns the path of a new file with a text.
func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func contentOf(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestCursorsAsPeopleSaveThem(t *testing.T) {
	const whole = "812.10 " + someCluster
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(whole + "\r\n")

	for text, want := range map[string]string{
		whole + "\n":                 whole,
		"\ufeff " + whole + "\r\n\n": whole,
		wide:                         whole,
		"# shop\n812.10\t" + strings.ToUpper(someCluster) + " # Monday": whole,
		"812.10\n" + someCluster: whole,
		`"812.10"` + "\n":        "812.10 ",
		"0":                      "0 ",
		" \n":                    "<nil> ",
	} {
		c, err := openCursor(fileWith(t, text))
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}

		if got := fmt.Sprint(c.position, " ", c.cluster); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
		c.close()
	}
}

func TestWrongCursorsAreLeftAndNotShown(t *testing.T) {
	for _, text := range []string{
		"812", "812,17", "812.17 812.18", "812.17 " + someCluster[:20], "812.17 " + someCluster + " more",
		"whsec_c2VjcmV0", "\x00\x00\x00\x00", strings.Repeat(" ", maxCursorBytes) + "812.17",
	} {
		path := fileWith(t, text)

		_, err := openCursor(path)
		if err == nil || !strings.Contains(err.Error(), "is not a cursor") || strings.Contains(err.Error(), "c2VjcmV0") {
			t.Errorf("%.40q: %v", text, err)
		}
		if got := contentOf(t, path); got != text {
			t.Errorf("%.40q has become %.40q", text, got)
		}
	}

	for _, path := range []string{t.TempDir(), filepath.Join(t.TempDir(), "missing", "cursor")} {
		if _, err := openCursor(path); err == nil {
			t.Errorf("%s is taken for a cursor", path)
		}
	}
}

func TestCursorHasOneUserUnderAnyName(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cursor")
	link := filepath.Join(filepath.Dir(path), "link")
	if err := os.Symlink("cursor", link); err != nil {
		t.Fatal(err)
	}

	first, err := openCursor(link)
	if err != nil {
		t.Fatal(err)
	}
	if err := first.save(t.Context(), &client.ChangePage{Cluster: someCluster}, dems.Position{Index: 7, Offset: 1}, ""); err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{path, link} {
		if _, err := openCursor(name); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Errorf("%s is opened twice: %v", name, err)
		}
	}

	first.close()
	second, err := openCursor(path)
	if err != nil {
		t.Fatal(err)
	}
	defer second.close()
	if second.position.String() != "7.1" || second.cluster != someCluster {
		t.Errorf("the next user reads %v of %s", second.position, second.cluster)
	}
}

// TestClosedCursorIsFree keeps a copy of the lock's descriptor, as a child process does until its exec.
func TestClosedCursorIsFree(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cursor")
	for range 2 {
		place, err := openCursor(path)
		if err != nil {
			t.Fatal(err)
		}

		copied, err := syscall.Dup(int(place.lock.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { syscall.Close(copied) })
		place.close()
	}
}
