package httpapi

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/agents/instances"
	"pentad.dev/pentad/federation/model"
)

// Settings are the section http of the agent's configuration.
type Settings struct {
	// Users are the numbers of the users that may look services up at the Unix socket. By default, that is the agent's own user. Users that
	// may register a service may also look services up.
	Users []uint32 `json:"users,omitempty"`
	// Address is the address at which others reach the agent's machine. Instances that are registered from this machine get it.
	Address string `json:"address,omitempty"`
	// Services are the services whose instances may be registered.
	Services []instances.Service `json:"services,omitempty"`
}

// Validate returns an error that lists every wrong field. socket and tls say which listeners the agent has.
func (s Settings) Validate(socket, tls bool) error {
	path := field.NewPath("http")
	errs := []error{instances.ValidateServices(path.Child("services"), s.Services).ToAggregate()}
	if s.Address != "" {
		errs = append(errs, model.ValidateAddress(path.Child("address"), s.Address).ToAggregate())
	}
	if len(s.Users) > 0 && !socket {
		errs = append(errs, errors.New("http.users: needs listen.socket, where the agent knows the user of a caller"))
	}
	for i, service := range s.Services {
		if len(service.Users) > 0 && (!socket || s.Address == "") {
			errs = append(errs, fmt.Errorf("http.services[%d].users: needs listen.socket, and http.address for the instances of these users", i))
		}
		if len(service.Workloads) > 0 && !tls {
			errs = append(errs, fmt.Errorf("http.services[%d].workloads: needs listen.http, where the agent accepts certificates", i))
		}
	}
	return errors.Join(errs...)
}

// users returns all users that may use the socket.
func (s Settings) users() []uint32 {
	users := slices.Clone(s.Users)
	if len(users) == 0 {
		users = append(users, uint32(os.Geteuid()))
	}
	for _, service := range s.Services {
		users = append(users, service.Users...)
	}
	return users
}

// addressOf returns the address that the instances of a caller get. remote is the zero address for a caller at the socket.
func (s Settings) addressOf(remote netip.Addr) (netip.Addr, error) {
	switch {
	case remote.IsLinkLocalUnicast():
		return netip.Addr{}, fmt.Errorf("%w: the caller's address %s is link-local: call from an address that other machines reach", instances.ErrForbidden, remote)
	case remote.IsValid() && !remote.IsLoopback():
		return remote, nil
	case s.Address == "":
		return netip.Addr{}, fmt.Errorf("%w: the caller is on the agent's machine, whose address is unknown: set http.address in the agent's configuration",
			instances.ErrForbidden)
	}
	return netip.ParseAddr(s.Address)
}
