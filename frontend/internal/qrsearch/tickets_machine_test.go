//go:build machine

package qrsearch

import (
	"bytes"
	"fmt"
	"image/png"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dems"
	"dems/internal/qrpicture/qrencode"
	"dems/test/testscale"
)

// One library both draws the codes and reads them at the door, so a mistake in it could cancel out. zbar shares no code
// with it.
func TestRandomTicketCodesScan(t *testing.T) {
	const modulePixels = 4
	random, directory := rand.NewChaCha8([32]byte{}), t.TempDir()

	var codes, files []string
	for number := range testscale.Of(300, 10_000) {
		var code dems.TicketCode
		_, _ = random.Read(code[:]) // it never fails
		picture := qrencode.Ticket(code).Image(modulePixels)
		if got := Find(picture); !slices.Equal(got, []string{code.String()}) {
			t.Errorf("the door reads %s as %q", code, got)
		}

		var file bytes.Buffer
		if err := png.Encode(&file, picture); err != nil {
			t.Fatal(err)
		}
		name := fmt.Sprint(number, ".png")
		if err := os.WriteFile(filepath.Join(directory, name), file.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		codes = append(codes, code.String())
		files = append(files, name)
	}

	got := readWithZbar(t, directory, files)
	for number, code := range codes {
		if number >= len(got) || got[number] != code {
			t.Fatalf("zbar does not read %s, which is picture %d; it has read %d of %d", code, number, len(got), len(codes))
		}
	}
}

// readWithZbar returns the texts of the QR codes in files, in order. It leaves out a file that zbar can't read.
func readWithZbar(t *testing.T, directory string, files []string) []string {
	t.Helper()
	flags := []string{"--quiet", "--raw", "--nodbus", "-Sdisable", "-Sqrcode.enable"}
	zbar := exec.CommandContext(t.Context(), "zbarimg", append(flags, files...)...)
	zbar.Dir = directory
	output, err := zbar.Output()
	if err != nil {
		t.Errorf("zbarimg, from Debian's zbar-tools: %v", err)
	}
	return strings.Fields(string(output))
}
