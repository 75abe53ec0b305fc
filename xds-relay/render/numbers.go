package render

import (
	"fmt"
	"strconv"
	"strings"

	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
)

// numbersIn returns a regular expression for the numbers of a range, in decimal without sign or leading zeros. It is for data planes that
// can't compare numbers. The range must not be empty or begin below 0.
func numbersIn(r *typev3.Int64Range) string {
	return "^(?:" + strings.Join(digitRuns(r.GetStart(), r.GetEnd()), "|") + ")$"
}

// digitRuns cuts a range into runs that differ only in their last digits: 25 to 129 gives 2[5-9], [3-9]\d and 1[0-2]\d.
func digitRuns(from, end int64) (runs []string) {
	for from < end {
		// A run consists of blocks. In a block, the free digits at the end have every value.
		block, free := int64(1), 0
		for from > 0 && from%(10*block) == 0 && from+10*block <= end {
			block, free = 10*block, free+1
		}
		digit := from / block % 10
		blocks := min(10-digit, (end-from)/block)
		run := strconv.FormatInt(from/block, 10)
		if blocks > 1 {
			run = fmt.Sprintf("%s[%d-%d]", run[:len(run)-1], digit, digit+blocks-1)
		}
		runs = append(runs, run+strings.Repeat(`\d`, free))
		from += blocks * block
	}
	return runs
}

// maxExpression limits the text of an expression that Envoy's maxProgram doesn't apply to. It is far below what RE2 can compile.
const maxExpression = 8 << 10

// alternatives joins parts into as few expressions as maxExpression allows.
func alternatives(parts []string) (all []string) {
	for len(parts) > 0 {
		n, size := 1, len(parts[0])
		for ; n < len(parts) && size+len(parts[n]) < maxExpression; n++ {
			size += len(parts[n]) + 1
		}
		all, parts = append(all, "(?:"+strings.Join(parts[:n], "|")+")"), parts[n:]
	}
	return all
}

// whole appends the expression end to some expressions, and anchors them. Without anchors, MOSN would accept a match of any part.
func whole(expressions []string, end string) (all []string) {
	for _, e := range expressions {
		all = append(all, "^"+e+end+"$")
	}
	return all
}
