package shift

import "pentad.dev/pentad/process/planted"

// breakage breaks rules on purpose, so that tests can show that they notice.
type breakage uint32

const (
	brokenUnknownIsGood   breakage = 1 << iota // a step follows an unknown check (rule 9)
	brokenNoPeak                               // a step doesn't wait for instances (rules 5 and 6)
	brokenNoRelief                             // an overloaded center keeps its weight
	brokenBackWithoutRoom                      // all weights go back, whatever the old centers carry (rule 11)
	brokenNoMargin                             // relief is undone as soon as one report allows it (rule 8)
	brokenLateStart                            // a shift begins however late it is (rule 14)
	brokenBackOnAnyMap                         // shards go back after the map has changed (rule 13)
	brokenPlainLimit                           // errors above the limit are bad, however few calls there are (rule 10)
	brokenNoControl                            // errors are bad even if all centers have them (rule 10)
)

func (b breakage) has(rule breakage) bool { return planted.Enabled && b&rule != 0 }
