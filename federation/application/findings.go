package application

import "slices"

// Finding is what an agent has found beside the health of a release. It never holds or fails a rollout, and servers
// below level 6 ignore it.
type Finding struct {
	Problem
	// Kind says what follows from the finding. A kind that a server doesn't know counts as a Note.
	Kind FindingKind `json:"kind"`
}

// FindingKind says what follows from a Finding.
type FindingKind string

// The kinds of findings, the worst first.
const (
	// Missing means that pods need an object that the cluster lacks. The application isn't Ready, and the precheck
	// of a planned move to the cluster is red.
	Missing FindingKind = "Missing"
	// Failing means that an applied object doesn't do its work. The application isn't Ready.
	Failing FindingKind = "Failing"
	// Unchecked means that the agent can't tell whether pods could start. The condition Ready is Unknown.
	Unchecked FindingKind = "Unchecked"
	// Note is only shown.
	Note FindingKind = "Note"
)

// MaxFindings limits Outcome.Findings.
const MaxFindings = 10

// String names the object, and says what was found.
func (f Finding) String() string { return f.Object + ": " + f.Message }

// Worst returns the first of the worst findings that aren't notes, or the zero value. The outcome may be nil.
func (o *Outcome) Worst() Finding {
	if o == nil {
		return Finding{}
	}

	for _, kind := range []FindingKind{Missing, Failing, Unchecked} {
		if i := slices.IndexFunc(o.Findings, func(f Finding) bool { return f.Kind == kind }); i >= 0 {
			return o.Findings[i]
		}
	}
	return Finding{}
}
