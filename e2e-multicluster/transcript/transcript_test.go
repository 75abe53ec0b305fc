package transcript

import "testing"

func TestAnOutputMustHaveThePromisedLinesInOrder(t *testing.T) {
	steps, err := Parse("text\n```console\n$ one\na  ... c\nd\n$ two\n```\n")
	if err != nil || len(steps) != 2 {
		t.Fatalf("got %v and error %v, want two steps", steps, err)
	}
	for output, want := range map[string]bool{"x\na b   c\ny\nd\n": true, "d\na b c\n": false, "a b c\nd e\n": false, "": false} {
		if err := steps[0].Check(output); (err == nil) != want {
			t.Errorf("%q: got the error %v, want a match: %t", output, err, want)
		}
	}
}
