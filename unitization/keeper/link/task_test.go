package link

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

func TestAnInvalidTaskIsRefusedByField(t *testing.T) {
	for want, edit := range map[string]func(*Content){
		"nonce: has 0 bytes":          func(c *Content) { c.Nonce = nil },
		`store: "../db"`:              func(c *Content) { c.Task.Order.Store = "../db" },
		`driver: ""`:                  func(c *Content) { c.Task.Driver = "" },
		"action: Follow":              func(c *Content) { c.Task.Order.Action = fence.Follow },
		"token: must be above 0":      func(c *Content) { c.Task.Order.Action, c.Task.Order.Token = fence.Promote, 0 },
		"step: -1":                    func(c *Content) { c.Task.Order.Step = -1 },
		"switchover: its name":        func(c *Content) { c.Task.Order.UID = strings.Repeat("u", maxText+1) },
		"members: has 10 entries":     func(c *Content) { c.Task.Members = make([]fence.Member, 10) },
		`self: "sz-a"`:                func(c *Content) { c.Task.Self = "sz-a" },
		`target: "sz-a" must be one`:  func(c *Content) { c.Task.Order.Member = "sz-a" },
		`target: "hz-a" must be empt`: func(c *Content) { c.Task.Order.Action = fence.Fence },
		"acknowledgements: 2":         func(c *Content) { c.Task.Acknowledgements = 2 },
		`members[1].name: "a"`:        func(c *Content) { c.Task.Members[1].Name = "a" },
		"members[1].address":          func(c *Content) { c.Task.Members[1].Address = "db' user='x:1" },
	} {
		c := sampleContent()
		edit(&c)
		if _, err := c.encode(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func encodedSample(t testing.TB) []byte {
	data, err := sampleContent().encode()
	check(t, err)
	return data
}

// A later version may restrict an order by a new field, for example to a range of shards.
func TestATaskWithAnUnknownFieldIsRefused(t *testing.T) {
	data := protowire.AppendVarint(protowire.AppendTag(encodedSample(t), 99, protowire.VarintType), 1)
	if _, err := Read(&keeperpb.SignedTask{Task: data}); err == nil || !strings.Contains(err.Error(), "unknown") {
		t.Errorf("got %v, want an error about the unknown field", err)
	}
}

// hasOneEncoding checks that Read accepts only the bytes that encode writes.
func hasOneEncoding(t *testing.T, data []byte) {
	c, err := Read(&keeperpb.SignedTask{Task: data})
	if err != nil {
		return
	}
	if got, err := c.encode(); err != nil || !bytes.Equal(got, data) {
		t.Errorf("got %x and %v, want %x", got, err, data)
	}
	if _, named := c.Task.Target(); !named && c.Task.Action() != fence.Fence {
		t.Errorf("%+v names no member", c.Task)
	}
}

func TestADamagedTaskIsRefusedOrHasOneEncoding(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		data := encodedSample(t)
		data[random.IntN(len(data))] = byte(random.Uint32())
		hasOneEncoding(t, data)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(encodedSample(f))
	f.Fuzz(hasOneEncoding)
}

// A keeper or an agent of level 4 knows the fields 1 to 15, and refuses a task with any other.
func TestATaskHasOnlyTheFieldsOfItsLevel(t *testing.T) {
	whole := sampleContent()
	whole.Task.Planned, whole.Task.Maintenance, whole.Task.Urgent = true, time.Unix(1800000000, 0).UTC(), true
	whole.Task.BreakGlass, whole.Task.FailoverAfter = true, time.Minute
	fields := new(keeperpb.Task).ProtoReflect().Descriptor().Fields().Len()
	for level, want := range map[uint32]int{0: 15, 4: 15, 5: 18, Level: fields, Level + 1: fields} {
		c := whole
		c.Task = ForLevel(c.Task, level)
		data, err := c.encode()
		check(t, err)
		if got, err := Read(&keeperpb.SignedTask{Task: data}); err != nil || !reflect.DeepEqual(got, c) {
			t.Errorf("level %d: got %+v and %v, want %+v", level, got, err, c)
		}
		var last protowire.Number
		for n := 0; len(data) > 0; data = data[n:] {
			last, _, n = protowire.ConsumeField(data)
		}
		if int(last) != want {
			t.Errorf("level %d: the last field is %d, want %d", level, last, want)
		}
	}
}

func TestAClientAsksForTheLevelThatBothSidesKnow(t *testing.T) {
	c := newRig(t, breakage{}).agent
	if got := c.Level(); got != Level {
		t.Errorf("got level %d, want %d", got, Level)
	}
	for stated, want := range map[uint32]uint32{0: 0, Level + 1: Level} { // the keeper was replaced by an older or a newer one
		_, _ = c.state(&keeperpb.Answer{Outcome: keeperpb.Outcome_OUTCOME_REFUSED, Nonce: make([]byte, NonceSize), Level: stated}, nil)
		if got := c.Level(); got != want {
			t.Errorf("the keeper states level %d: got %d, want %d", stated, got, want)
		}
	}
}
