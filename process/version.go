package process

import "runtime/debug"

// release is Pentad's version. It is stated only here: the Makefile and the charts get it from tools/version.sh.
const release = "0.6.0"

// version is the version of this build. The Makefile makes the linker set it.
var version = ""

// unreleased is the version of a build that is not a release.
const unreleased = release + "-dev"

// Version returns the semantic version of this build. If it is not a release, the version contains the revision.
func Version() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" && len(setting.Value) >= 12 {
				return unreleased + "." + setting.Value[:12]
			}
		}
	}
	return unreleased
}
