package intent

import (
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

func TestAWebhooksMeasurementKeepsItsSourceAndNeedsLevel6(t *testing.T) {
	want := v1alpha1.MeasuredStore{Store: "db", By: v1alpha1.MeasuredByWebhook}
	m := Measurement(&v1alpha1.Switchover{}, want)
	if got := measuredStore(m); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}

	set := &intentpb.SetMeasured{Measurements: []*intentpb.Measurement{{Lost: &intentpb.MeasuredLoss{SpanUs: 1}}, m}}
	if got := levelOf(&intentpb.Command{Operation: &intentpb.Command_SetMeasured{SetMeasured: set}}); got != 6 {
		t.Errorf("got level %d, want 6", got)
	}
}
