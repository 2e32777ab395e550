//go:build linux

package manual

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// Without --fsync, a power cut can leave a copy empty, and --ignore-existing never repairs it.
func TestEveryCopyCommandFlushes(t *testing.T) {
	// The second column of a table in the upgrade notes has the commands that are to be replaced.
	outdated := regexp.MustCompile(`(?m)^ *\|[^|]*\|[^|]*\|`)
	command := regexp.MustCompile("\\brsync +-[^\n`']*")

	found := 0
	for _, name := range sourceFiles(t) {
		if !strings.Contains(" .md .go .conf .sh .service .yml .yaml ", " "+path.Ext(name)+" ") {
			continue
		}
		text := read(t, name)
		if path.Base(name) == "upgrade-notes.md" {
			text = outdated.ReplaceAllString(text, "")
		}

		for _, recipe := range command.FindAllString(text, -1) {
			found++
			if !strings.Contains(recipe, " --fsync") && !strings.HasSuffix(recipe, " --version") {
				t.Errorf("%s: no --fsync in %q", name, recipe)
			}
		}
	}
	if found == 0 {
		t.Error("no command was found")
	}
}

// A backup has the guests' contacts, and the keys of their tickets.
func TestNoRecipeMakesABackupPublic(t *testing.T) {
	public := regexp.MustCompile(`chmod +(-R +)?([ugo]*[ao][ugo]*\+\w*r|\+r|[0-7]{2,3}[4-7]) [^\n]*backup`)
	for _, name := range sourceFiles(t) {
		if path.Ext(name) != ".md" {
			continue
		}
		if recipe := public.FindString(read(t, name)); recipe != "" {
			t.Errorf("%s: %q lets every user read a backup", name, recipe)
		}
	}
}

func TestExampleInBackupConfIsTheRecipe(t *testing.T) {
	commands := regexp.MustCompile(`DEMSCTL_COPY\w*='rsync.*`)
	example := commands.FindAllString(read(t, "packaging/backup.conf"), -1)
	recipe := commands.FindAllString(read(t, "docs/operating/backup-and-recovery.md"), -1)
	if len(recipe) == 0 || !slices.Equal(example, recipe) {
		t.Errorf("backup.conf has the commands %q, want %q", example, recipe)
	}
}

// stepsOf returns the blocks of page that are marked as tested by t. There must be want of them.
func stepsOf(t *testing.T, page string, want int) (steps []string) {
	for _, b := range readPage(t, page).Blocks {
		if b.Value == t.Name() {
			steps = append(steps, strings.Join(b.Lines, "\n"))
		}
	}
	if len(steps) != want {
		t.Fatalf("the page has %d steps for this test, want %d", len(steps), want)
	}
	return steps
}

func TestRepairOfCopies(t *testing.T) {
	t.Parallel()
	const damage = `source "$CHECKOUT/test/manual/testdata/vault.sh" 127.0.0.1:8443 127.0.0.1:8080 127.0.0.1:7000
for customer in second third fourth; do sell $customer; done
cp -a "$vault" intact
logs=($(cd "$vault" && ls dems-log/*/*))
truncate --size 0 "$vault/${logs[0]}"
truncate --size -9 "$vault"/dems/*.backup
rm "$vault/${logs[1]}"
# The original is cut off, so its copy must stay as it is.
truncate --size 9 "/var/backups/${logs[2]}"
# Only a checksum shows this damage.
printf damage | dd of="$vault/${logs[3]}" bs=1 seek=20 conv=notrunc
`
	const check = `
diff <(printf '%s\n' "${logs[@]:2:2}") <(list_differences)
rm "$vault/${logs[3]}"
copy_again
diff --recursive intact "$vault"
`
	steps := stepsOf(t, "docs/operating/backup-and-recovery.md", 2)

	functions := "copy_again() {\n" + steps[0] + "\n}\nlist_differences() {\n" + steps[1] + "\n}\n"
	harness.MustSucceed(t, newShell(t).Run(damage+functions+"copy_again"+check))
}

// TestExamples follows this page on a server that has sold a seat after its whole disk was rolled back.
const rolledBackPage = "docs/operating/rolled-back-server.md"

func TestRolledBackServerThatNeverRan(t *testing.T) {
	t.Parallel()
	// The real systemctl disables the packaged units on a stand-in for the mounted disk.
	const before = `stays_stopped=yes
mkdir -p mnt/lib/systemd/system
cp "$CHECKOUT"/packaging/*.{service,timer} mnt/lib/systemd/system
systemctl --root "$PWD/mnt" enable dems-node dems-frontend dems-backup.timer dems-backup-log
`
	const after = `
diff /dev/null <(find mnt -type l)`

	page := strings.NewReplacer(
		" tested-by="+t.Name(), "",
		"systemctl --root /mnt", `command systemctl --root "$PWD/mnt"`,
		"<!-- test: choose_history -->\n\n   ```sh", "```sh not-run=unnecessary",
	).Replace(read(t, rolledBackPage))
	harness.MustSucceed(t, newShell(t).Run(before+scriptOf(t, page)+after))
}

// rollBackTheData makes rolled-back.sh put back only the data directory. The backups survive, so DEMS stops sales.
const rollBackTheData = "rolled_back=var/lib/dems\n"

func TestRecoveryOfAStoppedServer(t *testing.T) {
	t.Parallel()
	harness.MustSucceed(t, newShell(t).Run(rollBackTheData+scriptOf(t, read(t, rolledBackPage))))
}

func TestAcceptingTheLoss(t *testing.T) {
	t.Parallel()
	const before = `source "$CHECKOUT/test/manual/testdata/rolled-back.sh" 127.0.0.1:8443 127.0.0.1:8080 127.0.0.1:7000
`
	const after = `
sell next
grep --word-regexp -E '[0-9]{7,9}' "$SCRATCH/ticket-next" # its number is above a million
if has_alarm; then false; fi`

	steps := stepsOf(t, rolledBackPage, 1)
	harness.MustSucceed(t, newShell(t).Run(rollBackTheData+before+steps[0]+after))
}
