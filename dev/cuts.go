package dev

import (
	"slices"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
)

// CutFile returns the path of the file that says which processes can't reach each other now. See process/cut. Each process of the
// estate follows this file. So can a test that plays one of them (cut.Open).
func (s *Site) CutFile() string { return s.path("cut.json") }

// Cut cuts connections of the estate's network. It replaces all previous cuts. It takes effect a moment after it returns.
func (s *Site) Cut(cuts ...cut.Between) error { return s.setCuts(cuts, nil) }

// Isolate is like Cut, but cuts servers, relays or agents off from each other and from keepers. It requires BankConfig.Failover.
func (s *Site) Isolate(processes ...string) error { return s.setCuts(nil, processes) }

// setCuts is Cut that also isolates single processes. That needs Config.isolation.
func (s *Site) setCuts(cuts []cut.Between, isolated []string) error {
	s.cutting.Lock()
	defer s.cutting.Unlock()
	s.cuts, s.isolated = slices.Clone(cuts), isolated
	return s.saveCuts()
}

// Heal ends every cut.
func (s *Site) Heal() error { return s.Cut() }

// locate adds new processes to the cut file.
func (s *Site) locate() error {
	s.cutting.Lock()
	defer s.cutting.Unlock()
	return s.saveCuts()
}

// saveCuts writes the file, with every address of the estate.
func (s *Site) saveCuts() error {
	file := &cut.File{Places: map[string]process.Place{}, Cuts: s.cuts, Isolated: map[string][]string{}}
	file.Distances = s.cfg.Distance.between(s.estate.Regions)
	if s.host.Advertise != s.host.Listen {
		file.Loopback = s.host.Advertise // the servers dial each other by this name, which only containers resolve
	}
	for _, name := range s.supervisor.Names() {
		status, ok := s.supervisor.Status(name)
		if !ok {
			continue
		}
		var addresses []string
		for _, l := range status.Spec.Listeners {
			file.Places[l.Address] = status.Spec.Place
			addresses = append(addresses, l.Address)
		}
		if slices.Contains(s.isolated, name) {
			file.Isolated[name] = addresses
		}
	}
	if s.shop != nil {
		for _, cell := range s.shop.cells() {
			file.Places[cell.Address] = cell.Place
		}
	}
	for _, m := range s.bank.members() {
		file.Places[m.address] = m.Place.Place
	}
	if len(s.bank.members()) > 0 {
		if err := file.Save(s.bank.cutFile()); err != nil {
			return err
		}
	}
	return file.Save(s.CutFile())
}
