package render

import (
	"math/rand/v2"
	"regexp"
	"strconv"
	"testing"

	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/suite"
)

func TestAnExpressionMatchesExactlyTheNumbersOfItsRange(t *testing.T) {
	suite.SingleThreaded(t)
	for limit, rounds := range map[int64]int{12: 200, 120: 500, 1200: 100, model.MaxShards: 20} {
		random := rand.New(rand.NewPCG(1, uint64(limit)))
		for range rounds {
			end := 1 + random.Int64N(limit)
			start := random.Int64N(end)
			expression := regexp.MustCompile(numbersIn(&typev3.Int64Range{Start: start, End: end}))
			for n := range 2 * limit {
				if got, want := expression.MatchString(strconv.FormatInt(n, 10)), start <= n && n < end; got != want {
					t.Fatalf("[%d, %d) gives %s: a match of %d is %t", start, end, expression, n, got)
				}
			}
			n := strconv.FormatInt(start, 10)
			for _, text := range []string{"", "0" + n, "+" + n, "-" + n, " " + n, n + "\n", n + "," + n} {
				if expression.MatchString(text) {
					t.Fatalf("[%d, %d) gives %s, which matches %q", start, end, expression, text)
				}
			}
		}
	}
}
