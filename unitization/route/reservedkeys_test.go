package route

import "testing"

func TestReservedKeysAreValidAndReachEveryShard(t *testing.T) {
	all := []Rules{
		{Function: LastDigits, Shards: 100, Skip: 2, Reserved: Reserved{"99", 7}},
		{Function: Modulo, Shards: 997, Reserved: Reserved{"99", 5}},
		{Function: CRC32, Form: UUID, Shards: MaxShards, Reserved: Reserved{"ffffffff-ffff-4f", 36}},
		{Function: CRC32, Form: Hex, Shards: 1024, Reserved: Reserved{"ffffffffffffffff", 24}},
		{Function: CRC32, Form: Lowercase, Shards: 256, Reserved: Reserved{"test-", 13}},
		{Function: CRC32, Form: Uppercase, Shards: 1000, Reserved: Reserved{"ZZ", 26}},
		{Function: CRC32, Form: CaseSensitive, Shards: 16, Reserved: Reserved{"Test:", 13}},
	}
	for _, r := range all {
		r.Unitization, r.Header = "users", "x-user"
		table, err := CompileTable(r)
		if err != nil {
			t.Fatal(err)
		}
		reached := map[int]bool{}
		for n := uint64(0); n < 1e6 && len(reached) < r.Shards; n++ {
			key := r.ReservedKey(n)
			shard, err := table.Shard(key)
			if err != nil || !r.IsReserved(key) || r.IsReserved(key+"0") || r.IsReserved("1"+key[1:]) || r.IsReserved("0"+key) != (r.Function != CRC32) {
				t.Fatalf("%+v: key %q or a neighbour is misjudged (%v)", r, key, err)
			}
			reached[shard] = true
		}
		if len(reached) < r.Shards {
			t.Errorf("%+v: the keys reach %d shards", r, len(reached))
		}
	}
	if (Rules{}).IsReserved("") {
		t.Error("rules without reserved keys reserve the empty key")
	}
}
