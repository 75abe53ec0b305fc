package quorum

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

const (
	rootRole = "root"
	// maxUsers limits the users of an etcd cluster, because the driver needs one request for each.
	maxUsers = 256
)

// rolePrefix begins the names of the store's roles. A token and a random value follow.
func (d *Driver) rolePrefix() string { return "pentad/" + d.store + "/" }

// addRole creates a role without permissions. Its name is never used again, so no delayed request can bring it back after a fence.
func (d *Driver) addRole(ctx context.Context, token uint64) (string, error) {
	name := fmt.Sprintf("%s%d/%s", d.rolePrefix(), token, rand.Text()[:12])
	_, err := d.etcd.auth().RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name})
	return name, err
}

// grant lets a role write below the prefix, and gives it to the writers. Each of these requests fails if a fence has deleted the role.
func (d *Driver) grant(ctx context.Context, role string) error {
	if d.cfg.Writers == nil {
		return nil
	}
	writers, err := d.writers(ctx)
	if err != nil {
		return err
	}
	_, err = d.etcd.auth().RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: d.cfg.Writers.permission()})
	for user := range writers {
		if err == nil {
			_, err = d.etcd.auth().UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: user, Role: role})
		}
	}
	if err != nil {
		return fmt.Errorf("grant the role %q: %w", role, err)
	}
	return nil
}

// deleteRoles deletes the store's roles with a lower token. So a delayed fence can't take away the role of a later order.
func (d *Driver) deleteRoles(ctx context.Context, token uint64) error {
	list, err := d.etcd.auth().RoleList(ctx, &pb.AuthRoleListRequest{})
	if err != nil {
		return err
	}
	for _, role := range list.Roles {
		rest, ours := strings.CutPrefix(role, d.rolePrefix())
		number, _, _ := strings.Cut(rest, "/")
		if its, err := strconv.ParseUint(number, 10, 64); !ours || err != nil || its >= token {
			continue
		}
		if d.broken.keepsRole.Active() {
			p := d.cfg.Writers.permission()
			_, _ = d.etcd.auth().RoleRevokePermission(ctx, &pb.AuthRoleRevokePermissionRequest{Role: role, Key: p.Key, RangeEnd: p.RangeEnd})
			continue
		}
		// The keepers of all members delete the role at the same time.
		if _, err := d.etcd.auth().RoleDelete(ctx, &pb.AuthRoleDeleteRequest{Role: role}); err != nil && !errors.Is(err, rpctypes.ErrRoleNotFound) {
			return fmt.Errorf("delete the role %q: %w", role, err)
		}
	}
	return nil
}

// writers returns the users that have the configured role, each with all its roles.
func (d *Driver) writers(ctx context.Context) (map[string][]string, error) {
	list, err := d.etcd.auth().UserList(ctx, &pb.AuthUserListRequest{})
	if err != nil {
		return nil, err
	}
	if len(list.Users) > maxUsers {
		return nil, fmt.Errorf("etcd has %d users, but quorum.writers works with at most %d: compare the key in transactions instead", len(list.Users), maxUsers)
	}
	writers := map[string][]string{}
	for _, name := range list.Users {
		user, err := d.etcd.auth().UserGet(ctx, &pb.AuthUserGetRequest{Name: name})
		if err != nil {
			return nil, err
		}
		if slices.Contains(user.Roles, d.cfg.Writers.Role) {
			writers[name] = user.Roles
		}
	}
	return writers, nil
}

// permission allows writes to all keys with the prefix. The prefix is UTF-8, so its last byte is below 0xff.
func (w *Writers) permission() *authpb.Permission {
	end := []byte(w.Prefix)
	end[len(end)-1]++
	return &authpb.Permission{PermType: authpb.Permission_WRITE, Key: []byte(w.Prefix), RangeEnd: end}
}

// bypassedBy reports whether a permission allows a write to a key with the prefix, or to the key with the token.
func (w *Writers) bypassedBy(p *authpb.Permission, key string) bool {
	from, to := string(p.Key), string(p.RangeEnd)
	if to == "" { // a single key
		to = from + "\x00"
	}
	overlaps := func(first, end string) bool { return from < end && (to == "\x00" || first < to) } // "\x00" means no end
	return p.PermType != authpb.Permission_READ && (overlaps(w.Prefix, string(w.permission().RangeEnd)) || overlaps(key, key+"\x00"))
}
