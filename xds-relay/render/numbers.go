package render

import (
	"fmt"
	"strconv"
	"strings"

	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
)

// numbersIn returns a regular expression for the numbers of a range, in decimal without sign or leading zeros. It is for data planes that
// can't compare numbers. The range must not be empty or begin below 0.
//
// It cuts the range into runs that differ only in their last digits: 25 to 129 gives 2[5-9], [3-9]\d and 1[0-2]\d.
func numbersIn(r *typev3.Int64Range) string {
	var runs []string
	for from, end := r.GetStart(), r.GetEnd(); from < end; {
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
	return "^(?:" + strings.Join(runs, "|") + ")$"
}
