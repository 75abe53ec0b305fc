// Package cli holds what all commands of pentad share: the root's flags, the API client, output formats, checks of arguments,
// confirmations, and older spellings.
//
// A command that reads from the API is one call of [Read]. A command that changes something has [Call] as its RunE. A command that
// reads from elsewhere uses [OutputFlag] and [Print]. A command checks its own flags in PreRunE, so that a wrong flag is reported before
// a kubeconfig is read.
//
// A spelling that was released keeps working. When you rename a command or a flag, keep the old one with [Older] or [OlderFlag].
package cli
