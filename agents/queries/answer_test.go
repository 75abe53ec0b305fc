package queries

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

func success(kind, result string) string {
	return fmt.Sprintf(`{"status":"success","data":{"resultType":%q,"result":%s}}`, kind, result)
}

func vector(values ...string) string {
	for i, v := range values {
		values[i] = fmt.Sprintf(`{"metric":{"pod":"%d"},"value":[1798238000.5,%q]}`, i, v)
	}
	return success("vector", "["+strings.Join(values, ",")+"]")
}

func warned(warning string) string {
	return fmt.Sprintf(`{"warnings":[%q],%s`, warning, vector("1")[1:])
}

// wrongAnswers are bodies with status 200, and a part of their errors.
var wrongAnswers = map[string]string{
	vector():                                "no series",
	vector("1", "2"):                        "2 series: combine them",
	vector("NaN"):                           "returned NaN",
	vector("-Inf"):                          "returned -Inf",
	success("scalar", `[1,"+Inf"]`):         "returned +Inf",
	success("matrix", "[]"):                 "a range of values",
	success("string", `[1,"1"]`):            "a string",
	success("vector", `[{"histogram":[]}]`): "a histogram",
	success("vector", `[{}]`):               "not a result of Prometheus",
	success("scalar", `[1,1]`):              "not a result of Prometheus",
	"<html>":                                "not a result of Prometheus",
	warned("store sh-a is down"):            "may be incomplete, because Prometheus warns: store sh-a is down",
	`{"status":"error","error":"bad"}`:      "refused the query: bad",
}

func TestAnythingButOneFiniteNumberIsAnError(t *testing.T) {
	for body, want := range wrongAnswers {
		if _, err := parse(http.StatusOK, []byte(body)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", body, err, want)
		}
	}
}

func TestAHintAboutStyleIsNoError(t *testing.T) {
	if got, err := parse(http.StatusOK, []byte(warned("PromQL info: metric might not be a counter"))); got != 1 || err != nil {
		t.Errorf("got %v, %v, want 1", got, err)
	}
}

func TestEveryFiniteNumberIsReadExactlyAndNeverFromHalfAnAnswer(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		want := math.Float64frombits(random.Uint64())
		if math.IsNaN(want) || math.IsInf(want, 0) {
			continue
		}
		text := strconv.FormatFloat(want, "ef"[random.IntN(2)], -1, 64)
		for _, body := range []string{vector(text), success("scalar", fmt.Sprintf("[1,%q]", text))} {
			if got, err := parse(http.StatusOK, []byte(body)); got != want || err != nil {
				t.Fatalf("%s: got %v, %v", body, got, err)
			}
			half := body[:random.IntN(len(body))]
			if got, err := parse(http.StatusOK, []byte(half)); err == nil {
				t.Fatalf("%s: got %v, want an error", half, got)
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(http.StatusOK, vector("0.98"))
	for body := range wrongAnswers {
		f.Add(http.StatusOK, body)
	}
	f.Fuzz(func(t *testing.T, code int, body string) {
		got, err := parse(code, []byte(body))
		if math.IsNaN(got) || math.IsInf(got, 0) || err != nil && got != 0 || err == nil && code != http.StatusOK {
			t.Errorf("got %v, %v", got, err)
		}
	})
}
