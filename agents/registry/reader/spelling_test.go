package reader_test

import (
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry/reader"
	"pentad.dev/pentad/crds/v1alpha1"
)

func TestPatternsIgnoreCaseIfTheRegistryDoes(t *testing.T) {
	for kind, want := range map[v1alpha1.RegistryType][]int{
		v1alpha1.RegistryConsul:    {1},
		v1alpha1.RegistryEureka:    {1},
		v1alpha1.RegistryNacos:     nil,
		v1alpha1.RegistryZooKeeper: nil,
	} {
		for _, wrong := range play(t, reader.Faults{}, func(h *harness) {
			h.cfg.Spec.Type = kind
			h.cfg.Spec.Import.Services = []string{"Car*"}
			h.begin(services{"CART": instances(1)})
			h.want("cart", want...)

			mismatch := h.reader.Status().Mismatch
			h.expect((mismatch == "") == (want != nil), "got the mismatch %q", mismatch)
		}) {
			t.Errorf("%s: %s", kind, wrong)
		}
	}
}

func TestAServiceContinuesUnderAnotherSpellingAfterARestart(t *testing.T) {
	for _, wrong := range play(t, reader.Faults{}, func(h *harness) {
		h.cfg.Spec.Type = v1alpha1.RegistryConsul
		h.begin(services{"Cart": instances(1)})

		h.start()
		h.connect(services{"CART": instances(1, 2)}, true)
		h.want("cart", 1, 2)

		h.out.Service("CART", nil)
		time.Sleep(2 * grace) // the grace period ends
		h.want("cart")
	}) {
		t.Error(wrong)
	}
}

func TestAnExceptionSeparatesOneSpellingInConsul(t *testing.T) {
	for _, wrong := range play(t, reader.Faults{}, func(h *harness) {
		h.cfg.Spec.Type = v1alpha1.RegistryConsul
		h.cfg.Spec.Names.Exceptions = map[string]string{"Cart": "basket.default"}
		h.begin(services{"Cart": instances(1), "cart": instances(2)})

		h.want("basket", 1)
		h.want("cart", 2)
	}) {
		t.Error(wrong)
	}
}

func TestAnExceptionMatchesAnySpellingInEureka(t *testing.T) {
	for _, wrong := range play(t, reader.Faults{}, func(h *harness) {
		h.cfg.Spec.Type = v1alpha1.RegistryEureka
		h.cfg.Spec.Names.Exceptions = map[string]string{"Cart": "basket.default"}
		h.begin(services{"CART": instances(1)})

		h.want("basket", 1)
	}) {
		t.Error(wrong)
	}
}
