package machine

import (
	"context"
	"regexp"
	"strings"
)

// These checks find before the first change what the keeper's precheck would find only after the database's restart.

var (
	// filterOption matches the options that keep changes from a standby.
	filterOption = regexp.MustCompile(`^--(loose-)?((binlog|replicate)-(wild-)?(do|ignore|rewrite)-|slave-skip-errors)`)
	// sharedOption matches those that must be equal at all members.
	sharedOption = regexp.MustCompile(`^--(character-set-server|collation-server|default-storage-engine|` +
		`innodb-default-row-format|innodb-page-size|log-bin-trust-function-creators|lower-case-table-names|max-allowed-packet|sql-mode|` +
		`default-time-zone|event-scheduler)$`)
)

// checkTables refuses tables that a standby can't copy while they are in use.
func (m mariaDBServer) checkTables(ctx context.Context, in *installation) {
	tables, err := m.asAdmin(ctx, `SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables
  WHERE table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND engine <> 'InnoDB' ORDER BY 1 LIMIT 20`)

	if err != nil {
		in.refuse("database %s: %v", m.Database, err)
	} else if tables != "" {
		in.refuse("database %s: a standby can copy only InnoDB tables: run ALTER TABLE NAME ENGINE=InnoDB for %s",
			m.Database, strings.ReplaceAll(tables, "\n", ", "))
	}
}

// checkOptions refuses filters, and names the options that the standbys need too.
func (m mariaDBServer) checkOptions(ctx context.Context, in *installation) {
	defaults, _ := command{args: []string{m.Command[0], "--print-defaults"}}.run(ctx) // without them, the precheck finds it later
	filters, shared := classifyOptions(append(strings.Fields(defaults), m.Command[1:]...))

	if len(filters) > 0 {
		in.refuse("database %s: a standby would miss changes, because of %s: remove that from its configuration, and restart it",
			m.Database, strings.Join(filters, ", "))
	}
	if len(shared) > 0 {
		in.note("A standby uses its own machine's option files. Give it these values before you install there: %s.", strings.Join(shared, " "))
	}
}

func classifyOptions(options []string) (filters, shared []string) {
	for _, option := range options {
		name, _, _ := strings.Cut(option, "=")
		switch name = strings.ReplaceAll(name, "_", "-"); {
		case filterOption.MatchString(name):
			filters = append(filters, option)
		case sharedOption.MatchString(name):
			shared = append(shared, option)
		}
	}
	return filters, shared
}

// admitEvents lets the keeper move a database's scheduled events with the primary.
func (m mariaDBServer) admitEvents(ctx context.Context, in *installation) {
	lacks, err := m.asAdmin(ctx, `SELECT EXISTS (SELECT 1 FROM mysql.event)
  AND NOT EXISTS (SELECT 1 FROM mysql.user WHERE user = 'pentad' AND super_priv = 'Y')`)
	if err != nil {
		in.refuse("database %s: %v", m.Database, err)
	}

	if lacks == "1" {
		in.add("grant SUPER and SET USER to the account pentad, so that the database's events move with it", func(ctx context.Context) error {
			_, err := m.asAdmin(ctx, "GRANT SUPER, SET USER ON *.* TO pentad@'%'")
			return err
		})
	}
}
