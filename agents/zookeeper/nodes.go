package zookeeper

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/go-zookeeper/zk"
)

// list returns the children of a node. A missing node has none.
func (s *session) list(node string) ([]string, error) {
	children, _, err := s.Children(node)
	if errors.Is(err, zk.ErrNoNode) {
		return nil, nil
	}
	return children, s.explain("reading", node, err)
}

// ensure creates a node if it is missing, and returns its ACL. It creates missing ancestors as persistent nodes. Each new node gets the ACL
// of its parent, so the programs that use the registry have the same rights there as elsewhere.
func (s *session) ensure(node string, flags int32) ([]zk.ACL, error) {
	acl, _, err := s.GetACL(node)
	if errors.Is(err, zk.ErrNoNode) && node != "/" {
		if acl, err = s.ensure(path.Dir(node), zk.FlagPersistent); err != nil {
			return nil, err
		}
		if flags == zk.FlagContainer {
			_, err = s.CreateContainer(node, nil, flags, acl)
		} else {
			_, err = s.Create(node, nil, flags, acl)
		}
		if errors.Is(err, zk.ErrNodeExists) {
			return s.ensure(node, flags)
		}
		return acl, s.explain("creating", node, err)
	}
	// ZooKeeper shows "x" for the hash of a password, unless the user has the right admin.
	if slices.ContainsFunc(acl, func(a zk.ACL) bool { return a.Scheme == "digest" && strings.HasSuffix(a.ID, ":x") }) {
		return nil, fmt.Errorf("the ACL of %.300q is hidden, so new nodes can't get a copy of it: give the user the right admin (a) on that node", node)
	}
	return acl, s.explain("reading the ACL of", node, err)
}

// entryFlags returns the mode of the nodes of entries. They outlive the agent (rule 21).
func (c *client) entryFlags() int32 {
	if c.faults.ephemeral.Active() {
		return zk.FlagEphemeral
	}
	return zk.FlagPersistent
}
