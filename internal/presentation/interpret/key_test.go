package interpret

import (
	"fmt"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAKeyIsExplainedByTheUnitizationsThatAcceptIt(t *testing.T) {
	all := make([]v1alpha1.Unitization, 2)
	for i, key := range []v1alpha1.ShardingKey{
		{Header: "x-id", Function: v1alpha1.KeyModulo}, {Header: "x-id", Function: v1alpha1.KeyCRC32, Form: v1alpha1.KeyFormLowercase},
	} {
		all[i].Name, all[i].Spec = fmt.Sprint("u", i), v1alpha1.UnitizationSpec{Shards: 100, Key: &key}
		all[i].Status.Ranges = []v1alpha1.OwnedRange{{ShardRange: v1alpha1.ShardRange{To: 99}, Unit: "rz01", Cells: []string{"rz01.hz-a"}, Since: "1"}}
	}
	for key, want := range map[string]string{"abc": "CRC-32 is 891568578, and that modulo 100 is 78", "ABC": "letters a to z"} {
		if got := fmt.Sprint(Key(all, "", key)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", key, got, want)
		}
	}
}
