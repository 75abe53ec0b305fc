package v1alpha1

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"strconv"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Decimal is a number such as 0.98. Manifests may have it with or without quotes. It is stored as a string, as it was written.
type Decimal struct {
	Text string `json:"-"`
}

// decimalForm matches the numbers of JSON, and those with a leading + or without a digit before the point.
var decimalForm = regexp.MustCompile(`^[+-]?([0-9]{1,20}(\.[0-9]{1,20})?|\.[0-9]{1,20})([eE][+-]?[0-9]{1,2})?$`)

// Float returns the number, or NaN if the text is not a number.
func (d Decimal) Float() float64 {
	value, err := strconv.ParseFloat(d.Text, 64)
	if err != nil || !decimalForm.MatchString(d.Text) {
		return math.NaN()
	}
	return value
}

// String returns the number as it was written.
func (d Decimal) String() string { return d.Text }

// MarshalJSON implements json.Marshaler.
func (d Decimal) MarshalJSON() ([]byte, error) { return json.Marshal(d.Text) }

// UnmarshalJSON implements json.Unmarshaler. It accepts any value, so that validation can name the field of a wrong one.
func (d *Decimal) UnmarshalJSON(value []byte) error {
	if json.Unmarshal(value, &d.Text) != nil {
		d.Text = string(value)
	}
	return nil
}

// OpenAPISchemaType returns the type in the schema of OpenAPI 2.
func (Decimal) OpenAPISchemaType() []string { return []string{"string"} }

// OpenAPISchemaFormat returns the format with which server-side apply accepts both strings and numbers.
func (Decimal) OpenAPISchemaFormat() string { return "int-or-string" }

// OpenAPIV3OneOfTypes returns the types in the schema of OpenAPI 3.
func (Decimal) OpenAPIV3OneOfTypes() []string { return []string{"string", "number"} }

func validateDecimal(path *field.Path, d *Decimal, example string) field.ErrorList {
	if d == nil || !math.IsNaN(d.Float()) {
		return nil
	}
	return field.ErrorList{field.Invalid(path, fmt.Sprintf("%.64s", d.Text), "must be a number with a point and without a unit, as in "+example)}
}
