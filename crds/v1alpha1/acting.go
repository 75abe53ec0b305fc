package v1alpha1

import (
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Progress is how far an object has come.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type Progress struct {
	// Phase is one word from a fixed list, and Message is a sentence for people.
	Phase, Message string
	// Warning says that an operator should look at it.
	Warning bool
}

// ProgressOf returns the progress of an object. If its kind has no phases, own is false, and the result has the reason and the message
// of the condition Ready.
func ProgressOf(object Object) (p Progress, own bool) {
	if d := describe(object); d != nil {
		return d.progress(object)
	}
	return p, false
}

func (d *description[O, S, U]) progress(object Object) (Progress, bool) {
	if d.Progress != nil {
		return d.Progress(object.(O)), true
	}
	r := d.ready(object)
	return Progress{Phase: r.reason, Message: r.message}, false
}

// ValidateAction checks the body that an operator posts to an action, if its type has a method validate.
func ValidateAction(action string, body runtime.Object) field.ErrorList {
	if checked, ok := body.(interface {
		validate(action string) field.ErrorList
	}); ok {
		return checked.validate(action)
	}
	return nil
}

// Words returns the kind as it is written in a sentence, such as "traffic shift".
func (n Names) Words() string {
	var words strings.Builder
	for i, c := range n.Kind {
		if i > 0 && unicode.IsUpper(c) {
			words.WriteByte(' ')
		}
		words.WriteRune(unicode.ToLower(c))
	}
	return words.String()
}
