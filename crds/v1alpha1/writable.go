package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ConditionWritable is the type of a condition of Unitizations and Stores. The leader sets it to True while reports show that writes can
// succeed. While it is False, the object is not Ready, and the reason comes from an answers.Outage.
const ConditionWritable = "Writable"

// ReasonWritable is the reason of ConditionWritable while it is True.
const ReasonWritable = "Writable"

// WritableLevel is the lowest level of the estate at which the leader reports ConditionWritable.
const WritableLevel = 5

// ifWritable returns the readiness that follows from an object's ownership, unless that is ready and reports contradict it.
func ifWritable(conditions []metav1.Condition, owned readiness) readiness {
	c := meta.FindStatusCondition(conditions, ConditionWritable)
	if owned.status == metav1.ConditionTrue && c != nil && c.Status != metav1.ConditionTrue {
		return notReady(c.Reason, c.Message)
	}
	return owned
}

// writableColumn shows ConditionWritable: True, or the reason why not.
func writableColumn[O Object](conditions func(O) []metav1.Condition) column[O] {
	return column[O]{"Writable", "True if reports show that writes can succeed, or else the reason.", func(o O) any {
		switch c := meta.FindStatusCondition(conditions(o), ConditionWritable); {
		case c == nil:
			return string(metav1.ConditionUnknown)
		case c.Status != metav1.ConditionTrue:
			return "False," + c.Reason
		}
		return string(metav1.ConditionTrue)
	}}
}
