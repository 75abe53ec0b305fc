package machine

import (
	"strings"
	"testing"
)

func TestFiltersAndSharedOptionsAreFoundInEachSpelling(t *testing.T) {
	filters, shared := classifyOptions(strings.Fields("mariadbd would have been started with: --binlog_ignore_db=scratch --sql_mode= " +
		"--replicate-wild-do-table=a.% --port=3306 --max-allowed-packet=200M --binlog_format=ROW --event_scheduler"))

	if got, want := strings.Join(filters, " "), "--binlog_ignore_db=scratch --replicate-wild-do-table=a.%"; got != want {
		t.Errorf("got the filters %s, want %s", got, want)
	}
	if got, want := strings.Join(shared, " "), "--sql_mode= --max-allowed-packet=200M --event_scheduler"; got != want {
		t.Errorf("got the shared options %s, want %s", got, want)
	}
}
