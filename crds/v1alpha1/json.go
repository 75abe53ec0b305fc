package v1alpha1

import "bytes"

// JSON is any JSON value: a text, a number, a Boolean, a list or an object.
type JSON struct {
	Raw []byte `json:"-"`
}

// MarshalJSON implements json.Marshaler.
func (j JSON) MarshalJSON() ([]byte, error) {
	if len(j.Raw) == 0 {
		return []byte("null"), nil
	}
	return j.Raw, nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (j *JSON) UnmarshalJSON(value []byte) error {
	j.Raw = bytes.Clone(value)
	return nil
}

// OpenAPISchemaType returns no type, so that the schema and server-side apply accept every value.
func (JSON) OpenAPISchemaType() []string { return nil }

// OpenAPISchemaFormat returns no format.
func (JSON) OpenAPISchemaFormat() string { return "" }
