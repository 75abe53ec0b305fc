//go:build linux && e2e

package packages

import (
	"debug/buildinfo"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/process/suite"
)

// release is the result of make release.
type release struct{ dir, version string }

// built returns the release in PENTAD_RELEASE_DIR, which the suite artifacts builds.
func built(t *testing.T) release {
	t.Helper()
	dir := os.Getenv("PENTAD_RELEASE_DIR")
	if dir == "" {
		t.Skip("run make verify SUITES=artifacts")
	}

	return release{dir, release{dir: root}.run(t, "tools/version.sh")}
}

// run runs a script in the release's directory, and returns its standard output. $V is the version, and $T an empty directory.
func (r release) run(t *testing.T, script string, args ...string) string {
	t.Helper()
	var log strings.Builder
	cmd := exec.CommandContext(t.Context(), "bash", append([]string{"-euxo", "pipefail", "-c", script, "bash"}, args...)...)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "V="+r.version, "T="+t.TempDir(), "ARCH="+runtime.GOARCH)
	cmd.Stderr = &log

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s%s", err, out, &log)
	}
	return strings.TrimSpace(string(out))
}

func TestReleaseHasAChecksumForEachFile(t *testing.T) {
	built(t).run(t, `sha256sum --check --strict SHA256SUMS; diff <(cut -c 67- SHA256SUMS | sort) <(ls -I SHA256SUMS | sort)`)
}

func TestReleaseHasAnArchiveAndAnSBOMForEachPlatform(t *testing.T) {
	r := built(t)
	for platform := range strings.FieldsSeq(os.Getenv("PLATFORMS")) {
		t.Run(platform, func(t *testing.T) {
			system, arch, _ := strings.Cut(platform, "/")
			name := "pentad-" + r.version + "-" + system + "-" + arch
			unpack := `tar -xzf $1.tar.gz -C $T; ls $T/$1/bin/pentad`
			if system == "windows" {
				unpack = `unzip -q $1.zip -d $T; ls $T/$1/bin/pentad.exe`
			}

			program := r.run(t, unpack+`; grep -q '^==== google.golang.org/grpc' $T/$1/share/doc/pentad/copyright`, name)
			info, err := buildinfo.ReadFile(program)
			if err != nil {
				t.Fatal(err)
			}

			for _, want := range []string{"GOOS=" + system, "GOARCH=" + arch, "CGO_ENABLED=0"} {
				if !strings.Contains(info.String(), want) {
					t.Errorf("the program was built with %v, want %s", info.Settings, want)
				}
			}
			checkSBOM(t, filepath.Join(r.dir, name+".spdx.json"), r.version, info)
		})
	}
}

// checkSBOM checks that an SPDX file names Pentad's version and each module of the program.
func checkSBOM(t *testing.T, file, version string, program *buildinfo.BuildInfo) {
	t.Helper()
	type component struct{ Name, VersionInfo string }
	var sbom struct{ Packages []component }
	if err := json.Unmarshal([]byte(read(t, file)), &sbom); err != nil {
		t.Fatal(err)
	}

	wanted := []component{{"pentad", version}}
	for _, module := range program.Deps {
		if module.Replace != nil {
			module = module.Replace
		}
		wanted = append(wanted, component{module.Path, module.Version})
	}

	for _, want := range wanted {
		if !slices.Contains(sbom.Packages, want) {
			t.Errorf("the SBOM lacks %v", want)
		}
	}
}

func TestReleaseReportsOneVersion(t *testing.T) {
	r := built(t)
	suite.Need(t, suite.Command("dpkg-deb", "dpkg"), suite.Command("rpm", "rpm"), suite.Command("helm", "helm"))

	for name, script := range map[string]string{
		"program": `tar -xzf pentad-$V-linux-$ARCH.tar.gz -C $T; $T/*/bin/pentad version | cut -d ' ' -f 2`,
		"deb":     `for file in *.deb; do dpkg-deb --field $file Version; done | uniq`,
		"rpm":     `rpm --dbpath $T --query --queryformat '%{VERSION}\n' --package *.rpm | uniq`,
		"image":   `tar -xOf pentad-$V-image.tar index.json | grep -oP 'pentad.dev/pentad:\K[^"]+' | uniq`,
		"charts": `for chart in member server store; do helm show chart pentad-$chart-$V.tgz; done |
			sed -En 's/^(version|appVersion): //p' | uniq`,
	} {
		if got := r.run(t, script); got != r.version {
			t.Errorf("%s: got the version %q, want %q", name, got, r.version)
		}
	}
}

func TestReleaseHasTheArchivesProgramInTheImage(t *testing.T) {
	built(t).run(t, `tar -xf pentad-$V-image.tar -C $T
		for blob in $T/blobs/sha256/*; do
			if gzip --test $blob; then mkdir $blob.files; tar -xzf $blob -C $blob.files; fi
		done
		diff <(find $T -type f -name pentad -exec sha256sum {} + | cut -c -64 | sort) \
			<(for archive in *-linux-*.tar.gz; do tar -xzOf $archive --wildcards '*/bin/pentad' | sha256sum; done | cut -c -64 | sort)`)
}

func TestReleaseIsInstalledUpgradedAndRemoved(t *testing.T) {
	r := built(t)
	suite.Need(t, suite.Command("dpkg", "dpkg"), suite.Command("rpm", "rpm"))
	if os.Geteuid() != 0 {
		t.Skip("installing packages needs root")
	}

	script, err := filepath.Abs("testdata/install.sh")
	if err != nil {
		t.Fatal(err)
	}

	t.Run("deb", func(t *testing.T) {
		r.run(t, `unshare --mount "$1" $T pentad_${V}_$ARCH.deb 'dpkg --install' 'dpkg --verify' 'dpkg --remove'`, script)
	})
	t.Run("rpm", func(t *testing.T) {
		// On Debian, rpm's database doesn't know the programs that the package needs.
		r.run(t, `unshare --mount "$1" $T pentad-$V-1.$(uname -m).rpm 'rpm --reinstall --nodeps' 'rpm -V --nodeps' 'rpm --erase'`, script)
	})
}
