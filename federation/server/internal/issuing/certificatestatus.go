package issuing

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// Problems lists problems with the certificates of agents and relays, as far as this server knows.
func (s *Service) Problems() []string {
	now := s.Now()
	problems := refusals(s.Identity.Register().Refused(), func(identity string) bool { return s.Machine.Certified(identity, now) }, now)
	problems = append(problems, s.joining.holders.problems(now)...)
	if s.Signing == nil {
		return problems
	}
	if _, err := s.Signing.Authority(); err != nil {
		problems = append(problems, err.Error())
	}
	return append(problems, overdue(s.Machine.Identities(), s.Signing.Validity, s.Now())...)
}

// refusals lists the processes that were refused recently. certified reports whether an identity has a valid certificate now.
func refusals(refused []identity.Refused, certified func(identity string) bool, now time.Time) (problems []string) {
	for _, r := range refused {
		problem := fmt.Sprintf("refused %s ago: %v", now.Sub(r.At).Round(time.Second), r.Err)
		if strings.HasPrefix(r.Identity, string(identity.RoleRelay)+"/") && errors.Is(r.Err, identity.ErrRevoked) && !certified(r.Identity) {
			problem += ": this relay still runs, and data planes can't tell: stop it, or they keep old endpoints"
		}
		problems = append(problems, problem)
	}
	return problems
}

// overdue lists the certificates that should have been renewed, which normally happens when a third of their validity is left.
func overdue(known []*intentpb.Identity, validity time.Duration, now time.Time) (problems []string) {
	for _, i := range known {
		certificates := slices.DeleteFunc(slices.Clone(i.GetCertificates()), (*intentpb.Certificate).GetReplaced)
		if len(certificates) == 0 || i.GetRevoked() != 0 {
			continue
		}
		ends := time.UnixMilli(certificates[len(certificates)-1].GetExpiresAtUnixMs()).UTC()
		switch left := ends.Sub(now); {
		case left <= 0:
			problems = append(problems, fmt.Sprintf("the certificate of %s expired at %s: invite it again, or delete its Cluster",
				i.GetIdentity(), ends.Format(time.RFC3339)))
		case left < validity/4:
			problems = append(problems, fmt.Sprintf("the certificate of %s expires at %s and was not renewed: "+
				"the log of that agent or relay says why", i.GetIdentity(), ends.Format(time.RFC3339)))
		}
	}
	return problems
}
