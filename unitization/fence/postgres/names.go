package postgres

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"pentad.dev/pentad/unitization/fence"
)

var (
	simpleName = regexp.MustCompile(`^[a-z0-9.-]{1,42}$`)
	hostName   = regexp.MustCompile(`^[A-Za-z0-9:][A-Za-z0-9._:-]{0,252}$`)
	// keyword matches a keyword of a connection string, with its value in quotes or without.
	keyword = regexp.MustCompile(`(?s)(\w+)\s*=\s*(?:'((?:\\.|[^'\\])*)'|((?:\\.|[^\s\\])*))`)
	escaped = regexp.MustCompile(`(?s)\\(.)`)
	// quorumSize matches the start of a synchronous_standby_names that has a number.
	quorumSize = regexp.MustCompile(`(?i)^\s*(?:any|first)?\s*(\d{1,4})\s*\(`)
)

// standbyName returns the application_name of a member under a token (rule 3 of stores). PostgreSQL cuts names after 63 bytes, ignores
// their case and replaces some characters. So an unusual or long name is replaced by its hash, and the token always fits.
func standbyName(member string, token uint64) string {
	if !simpleName.MatchString(member) {
		member = fmt.Sprintf("%x", sha256.Sum256([]byte(member)))[:32]
	}
	return member + "_" + strconv.FormatUint(token, 10)
}

func (d *Driver) standbyName(member string, token uint64) string {
	if d.faults.plainNames.Active() {
		token = 0
	}
	return standbyName(member, token)
}

// standbyNames returns the synchronous_standby_names of the primary for a Task.
func (d *Driver) standbyNames(task fence.Task) string {
	if task.Acknowledgements == 0 {
		return ""
	}
	var names []string
	for _, member := range task.Others() {
		names = append(names, `"`+d.standbyName(member.Name, task.Order.Token)+`"`)
	}
	return fmt.Sprintf("ANY %d (%s)", task.Acknowledgements, strings.Join(names, ", "))
}

// acknowledgements returns the number of standbys that a commit waits for, from a synchronous_standby_names that PostgreSQL has accepted.
func acknowledgements(names string) int {
	if strings.TrimSpace(names) == "" {
		return 0
	}
	if match := quorumSize.FindStringSubmatch(names); match != nil {
		n, _ := strconv.Atoi(match[1]) // has at most four digits
		return n
	}
	return 1
}

// splitAddress splits host:port. It refuses what libpq would read as a list of hosts, or as a socket.
func splitAddress(address string) (host, port string, err error) {
	host, port, err = net.SplitHostPort(address)
	if number, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || number == 0 || !hostName.MatchString(host) {
		return "", "", fmt.Errorf("address %q: must be one host with a port, such as db1.example.com:5432", address)
	}
	return host, port, nil
}

// keywords returns a connection string from pairs of keyword and value. It leaves out empty values.
func keywords(pairs ...string) string {
	var parts []string
	for i := 0; i < len(pairs); i += 2 {
		if value := pairs[i+1]; value != "" {
			parts = append(parts, pairs[i]+"='"+strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value)+"'")
		}
	}
	return strings.Join(parts, " ")
}

// applicationName returns the application_name in a connection string or URL, or an empty string. pgconn.ParseConfig doesn't serve here,
// because it reads the files that the string names, and fails where libpq doesn't.
func applicationName(conninfo string) (name string) {
	if strings.HasPrefix(conninfo, "postgres://") || strings.HasPrefix(conninfo, "postgresql://") {
		_, query, _ := strings.Cut(conninfo, "?")
		values, _ := url.ParseQuery(strings.ReplaceAll(query, "+", "%2B")) // returns the parameters that it can read
		return values.Get("application_name")
	}
	for _, match := range keyword.FindAllStringSubmatch(conninfo, -1) {
		if match[1] == "application_name" {
			name = escaped.ReplaceAllString(match[2]+match[3], "$1")
		}
	}
	return name
}

// quoted returns a text as a value in a configuration file. With an E before it, it is an SQL literal.
func quoted(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}
