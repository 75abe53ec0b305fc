package family

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/unitization/fence"
)

// Green returns a green check.
func Green(name, format string, args ...any) fence.Check {
	return fence.Check{Name: name, Light: fence.Green, Finding: fmt.Sprintf(format, args...)}
}

// Yellow returns a yellow check.
func Yellow(name, remedy, format string, args ...any) fence.Check {
	return fence.Check{Name: name, Light: fence.Yellow, Finding: fmt.Sprintf(format, args...), Remedy: remedy}
}

// Red returns a red check.
func Red(name, remedy, format string, args ...any) fence.Check {
	return fence.Check{Name: name, Light: fence.Red, Finding: fmt.Sprintf(format, args...), Remedy: remedy}
}

// Some lists the first names. It quotes them, because users choose them.
func Some(names []string) string {
	const most = 3
	var quoted []string
	for _, name := range names[:min(len(names), most)] {
		quoted = append(quoted, fmt.Sprintf("%.80q", name))
	}
	return elide.Join(quoted, len(names))
}

// ParseVersion reads a text such as "10.11.19-MariaDB-0+deb12u1". Missing numbers are 0.
func ParseVersion(version string) (major, minor, patch int) {
	_, _ = fmt.Sscanf(version, "%d.%d.%d", &major, &minor, &patch)
	return major, minor, patch
}

// Lacking returns the privileges that no line of SHOW GRANTS gives on one of the objects.
func Lacking(grants, wanted []string, objects ...string) []string {
	var held []string
	for _, grant := range grants {
		list, rest, _ := strings.Cut(strings.TrimPrefix(grant, "GRANT "), " ON ")
		if object, _, _ := strings.Cut(rest, " TO "); slices.Contains(objects, strings.NewReplacer("`", "", `"`, "").Replace(object)) {
			held = append(held, strings.Split(list, ", ")...)
		}
	}
	return slices.DeleteFunc(slices.Clone(wanted), func(p string) bool { return slices.Contains(held, p) || slices.Contains(held, "ALL PRIVILEGES") })
}

// Worst returns the findings of the worst light as one check with the name of fine, or fine if there are none.
func Worst(found []fence.Check, fine fence.Check) fence.Check {
	if len(found) == 0 {
		return fine
	}
	light := fence.Yellow
	if slices.ContainsFunc(found, func(c fence.Check) bool { return c.Light == fence.Red }) {
		light = fence.Red
	}
	var findings, remedies []string
	for _, c := range found {
		if c.Light != light {
			continue
		}
		if findings = append(findings, c.Finding); !slices.Contains(remedies, c.Remedy) {
			remedies = append(remedies, c.Remedy)
		}
	}
	return fence.Check{Name: fine.Name, Light: light, Finding: strings.Join(findings, " "), Remedy: strings.Join(remedies, " ")}
}

// Below these amounts of free space, the check of the disk is red or yellow. It is also yellow below a twentieth of the disk.
const leastSpace, littleSpace = 64 << 20, 1 << 30

// CheckDisk judges the result of DiskSpace.
func CheckDisk(free, total uint64) fence.Check {
	const remedy, finding = "Free some space, for example with PURGE BINARY LOGS, or enlarge the disk.", "The data folder's disk has %d of %d MB free."
	switch {
	case free < leastSpace:
		return Red(fence.CheckDisk, remedy, finding, free/1e6, total/1e6)
	case free < littleSpace || free < total/20:
		return Yellow(fence.CheckDisk, remedy, finding, free/1e6, total/1e6)
	}
	return Green(fence.CheckDisk, finding, free/1e6, total/1e6)
}

// ErrantPrimaryRemedy is the remedy for an open primary that is errant.
const ErrantPrimaryRemedy = "Stop the other members' keepers, and empty their data directories. Restart this member's keeper, and then start the others."

var setsReadOnly = regexp.MustCompile(`(?i)\btransaction\b[^;]*\bread\s+only\b|\b(tx|transaction)_read_only\s*:?=\s*['"]?(1|on|true)\b`)

// Admission returns what a server with these global variables lets applications do. turnsAway says that it refuses their logins.
func Admission(variables Row, turnsAway bool) fence.Admission {
	a := fence.Admission{Known: true}
	if turnsAway {
		a.RefusesReads = "it turns their logins away: see the checks in /status"
	}
	if found := ReadOnlySessions(variables); len(found) > 0 {
		a.RefusesWrites = found[0].Finding + " " + found[0].Remedy
	}
	return a
}

// ReadOnlySessions returns a red finding for each global variable that makes the sessions of applications read-only at an open member.
func ReadOnlySessions(variables Row) (found []fence.Check) {
	const effect = "so applications can't write while this member is the primary."
	for _, name := range []string{"transaction_read_only", "tx_read_only"} { // MariaDB before 11.1 has only the second name
		if variables[name] == "ON" {
			remedy := "Run SET GLOBAL " + name + " = OFF, and let applications reconnect."
			found = append(found, Red(fence.CheckConnections, remedy, "%s is ON, %s", name, effect))
			break
		}
	}
	if setsReadOnly.MatchString(variables["init_connect"]) {
		found = append(found, Red(fence.CheckConnections, "Remove that statement from init_connect.", "init_connect makes sessions read-only, %s", effect))
	}
	return found
}
