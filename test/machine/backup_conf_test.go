//go:build linux

package machine

import (
	"path/filepath"
	"testing"

	"dems/test/internal/harness"
)

// TestPackageInstallsBackupConfFromItsTemplate has dpkg install into a directory. The packages are reduced to backup.conf,
// and the paths in their scripts are moved into that directory. dpkg has no input, so it fails if it asks a question.
func TestPackageInstallsBackupConfFromItsTemplate(t *testing.T) {
	t.Parallel()
	const script = `
root=$PWD/root conf=$PWD/root/etc/dems/backup.conf template=new/usr/share/dems/backup.conf
mkdir -p old/{DEBIAN,etc/dems} new/usr/share/dems root/var/lib/dpkg
dpkg-deb --control "$1" new/DEBIAN
dpkg-deb --fsys-tarfile "$1" | tar -xO --wildcards '*usr/share/dems/backup.conf' > $template
if grep backup.conf new/DEBIAN/conffiles; then exit 1; fi
rm -f new/DEBIAN/{conffiles,md5sums}
sed -Ei "/^systemd-sysusers/d; s/ -o \\S+ -g \\S+//; s#([ =])/(etc|run|usr|var)/#\\1$root/\\2/#g" new/DEBIAN/{postinst,prerm,postrm}

cp "$2" old/etc/dems/backup.conf
echo /etc/dems/backup.conf > old/DEBIAN/conffiles
sed 's/^Version:.*/Version: 0.1/' new/DEBIAN/control > old/DEBIAN/control
chmod -R a+rX old new
for package in old new; do dpkg-deb --build $package; done
dpkg() { PATH=$PATH:/usr/sbin:/sbin command dpkg --root "$root" --log /dev/null --force-{script-chrootless,not-root,depends} "$@" </dev/null; }

for earlier in "" old.deb; do
	if [[ $earlier ]]; then dpkg --install $earlier; fi
	dpkg --install new.deb
	cmp $template "$conf"
	test "$(stat --format %a "$conf")" = 600
	dpkg --purge dems
	test ! -e "$conf"
done

dpkg --install old.deb
echo DEMSCTL_COPY=true >> "$conf"
cp "$conf" edited
for package in new.deb new.deb old.deb; do
	dpkg --install $package | tee -a output
	cmp edited "$conf"
done
grep --quiet upgrade-notes.md output`

	// The frozen file stands for every release that had backup.conf among its conffiles.
	released, err := filepath.Abs("testdata/backup-0.12.0.conf")
	harness.MustSucceed(t, err)
	harness.RunTool(t, t.TempDir(), "bash", "-exo", "pipefail", "-c", script, "bash", makePackage(t), released)
}
