package server

import (
	"errors"
	"fmt"
)

// Check reads the files that a valid configuration names, as New does, and changes nothing. It also returns what it could not check.
func (c *Config) Check() (unchecked []string, _ error) {
	_, own := c.load("certificates", c.Certificates)
	_, raft := c.load("raftCertificates", c.RaftCertificates)
	if c.Join != nil {
		unchecked = []string{"whether the servers accept the join token"}
		if _, err := readToken(c.Join.TokenFile); err != nil {
			unchecked = []string{fmt.Sprintf("whether this server has joined already. If not, it will fail: %v", err)}
		}
	}
	if len(c.Issuers) > 0 {
		unchecked = append(unchecked, "whether the issuers answer (pentad doctor checks it from each running server)")
	}
	return unchecked, errors.Join(own, raft, c.checkAPIClientCA(), c.checkSigning(), c.Console.check())
}
