package dev

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

//go:embed carts.py
var cartsScript []byte

// Names under which the ports of the shop's Envoys are stored.
const (
	publicListener = "public"
	linkListener   = "link"
)

// sidecarSocket returns a short path of the socket in the directory in which a sidecar and its Envoy run.
func (s *Site) sidecarSocket(directory string) (string, error) {
	const name = "sidecar.sock"
	if system.Linux {
		return "/proc/self/cwd/" + name, nil
	}

	link, err := linkShortcut(directory)
	if err != nil {
		return "", err
	}
	s.shortcuts = append(s.shortcuts, link)
	return filepath.Join(link.path, name), nil
}

// layShop configures the processes of the shop, and adds its instances to the registries.
func (s *Site) layShop() (err error) {
	if s.shop, err = placeShop(s.estate); err != nil {
		return err
	}
	s.shop.Journal = s.path("records", ShopService+".writes")
	script := s.path("config", ShopService+".py")
	if err := process.ReplaceFile(script, cartsScript, 0o644); err != nil {
		return err
	}
	for _, cell := range s.shop.cells() {
		if err := s.layShopCell(cell, script); err != nil {
			return err
		}
	}
	public, err := s.certs.issue("public", identity.RoleWorkload, "public")
	if err != nil {
		return err
	}
	s.shop.CA = public.CA
	return errors.Join(s.layGateway(&s.shop.Gateways[0], public), s.layGateway(&s.shop.Gateways[1], public))
}

// layShopCell configures an instance with its sidecar and its Envoy.
func (s *Site) layShopCell(cell *ShopCell, script string) error {
	instance := fmt.Sprintf("%s-%s-%s", ShopService, cell.Unit, cell.Center)
	folder := s.path("state", instance)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	// The application has one listener, which also shows whether it is ready.
	app, listeners, err := s.listen(instance, adminListener)
	if err != nil {
		return err
	}
	err = s.supervisor.Add(Spec{
		Name: instance, Role: RolePython, Place: cell.Place, Listeners: listeners, Binary: s.cfg.Shop.Python,
		Args: []string{"-I", script, cell.Name, s.shop.Journal, fmt.Sprint(s.cfg.Shop.Overrun.Seconds())},
	})
	if err != nil {
		return err
	}
	cell.Sidecar = "sidecar-" + instance
	socket, err := s.sidecarSocket(folder)
	if err != nil {
		return err
	}
	if err := s.laySidecar(cell, folder, socket); err != nil {
		return err
	}
	name := "envoy-" + instance
	at, _, err := s.listen(name, publicListener, linkListener, egressListener, adminListener)
	if err != nil {
		return err
	}
	cell.Address, cell.link = at[publicListener], at[linkListener]
	text, _, err := bootstrap.Envoy(bootstrap.EnvoyConfig{
		Config: bootstrap.Config{Node: name, Region: cell.Region, Center: cell.Center, Sidecar: socket},
		Listen: at[egressListener], Admin: at[adminListener], Inbound: []string{cell.Address + "=" + app[adminListener]},
	})
	if err != nil {
		return err
	}
	spec := Spec{Name: name, Role: RoleInbound, Place: cell.Place, Binary: s.cfg.Shop.Envoy, dir: folder, envoyAdmin: at[adminListener]}
	return errors.Join(s.addEnvoy(spec, text, nil), s.Registry(cell.Center).addHTTP(ShopService, ShopRead, registryInstance{
		Name: instance, Address: loopback, Ports: map[string]int{shopPort: int(netip.MustParseAddrPort(cell.link).Port())},
		Weight: 1, State: Ready, Unit: cell.Unit,
	}))
}

// sidecarConfig is the configuration file of a sidecar, which checks it when it starts.
type sidecarConfig map[string]any

func (sidecarConfig) Validate() error { return nil }

func (s *Site) laySidecar(cell *ShopCell, folder, socket string) error {
	at, listeners, err := s.listen(cell.Sidecar, adminListener)
	if err != nil {
		return err
	}
	certs, err := s.certs.issueOnce("cell-"+cell.Name, identity.RoleWorkload, "cell/"+cell.Name)
	if err != nil {
		return err
	}
	return s.add(Spec{Name: cell.Sidecar, Role: RoleSidecar, Place: cell.Place, Listeners: listeners, dir: folder}, sidecarConfig{
		"relays": s.Relays(cell.Center), "dataDir": s.path("state", cell.Sidecar), "certificates": certs,
		"listen": map[string]string{"socket": socket, "admin": at[adminListener]},
		"guard":  map[string]string{"service": ShopService, "writeLimit": "1s"},
	})
}

func (s *Site) layGateway(g *Gateway, public identity.Files) error {
	at, _, err := s.listen(g.Name, publicListener, adminListener)
	if err != nil {
		return err
	}
	g.Address = at[publicListener]
	config, err := s.envoyConfig(g.Name, g.Place)
	if err != nil {
		return err
	}
	text, secrets, err := bootstrap.Gateway(bootstrap.GatewayConfig{
		Config: config, Listen: g.Address, Admin: at[adminListener], Secrets: s.path("config", g.Name), TLSCert: public.Cert, TLSKey: public.Key,
	})
	if err != nil {
		return err
	}
	if text, err = connectFrom(text, g.source); err != nil {
		return err
	}
	return s.addEnvoy(Spec{Name: g.Name, Role: RoleGateway, Place: g.Place, Binary: s.cfg.Shop.Envoy, envoyAdmin: at[adminListener]}, text, secrets)
}

// connectFrom changes a bootstrap, so that its Envoy makes all connections from one IP address.
func connectFrom(text []byte, source string) ([]byte, error) {
	type object = map[string]any
	var file object
	if err := json.Unmarshal(text, &file); err != nil {
		return nil, err
	}
	manager, ok := file["cluster_manager"].(object)
	if !ok {
		manager = object{}
		file["cluster_manager"] = manager
	}
	manager["upstream_bind_config"] = object{"source_address": object{"address": source, "port_value": 0}}
	return json.MarshalIndent(file, "", "  ")
}
