package registries

import "errors"

// LoadSettings reads a file of settings as the agent does.
func LoadSettings(path string) (*Settings, error) {
	settings, _, err := (&Config{SettingsFile: path}).readSettings()
	return settings, err
}

// CheckFiles reads the files of all credentials as the agent does. Relative paths begin in dir.
func (s *Settings) CheckFiles(dir string) (all error) {
	for i := range s.Credentials {
		a := &access{named: &s.Credentials[i]}
		err := a.readFiles(dir)
		if err == nil {
			_, err = a.tls()
		}
		all = errors.Join(all, err)
	}
	return all
}
