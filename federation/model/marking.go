package model

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model/modelpb"
)

// KindMarking is the active LoadTest, in the intent feed; the key is its name.
const KindMarking = "Marking"

// DecodeMarking decodes and validates the Value of a record of KindMarking.
func DecodeMarking(key string, value []byte) (*modelpb.Marking, error) {
	m := &modelpb.Marking{}
	if err := unmarshal(KindMarking, key, value, m); err != nil {
		return nil, err
	}
	if m.GetName() != key {
		return nil, misplaced(KindMarking, key, "name", m.GetName())
	}
	errs := validateName(field.NewPath("name"), m.GetName())
	if hash := m.GetCredentialSha256(); len(hash) != 64 || strings.Trim(hash, "0123456789abcdef") != "" {
		errs = append(errs, field.Invalid(field.NewPath("credential_sha256"), field.OmitValueType{}, "must be 64 hexadecimal digits in lower case"))
	}
	for i, service := range m.GetServices() {
		errs = append(errs, validateName(field.NewPath("services").Index(i), service)...)
	}
	if err := invalid(KindMarking, key, errs); err != nil {
		return nil, err
	}
	return m, nil
}
