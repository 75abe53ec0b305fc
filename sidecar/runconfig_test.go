package sidecar

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/loopback"
)

func TestAWrongRunIsRefusedWithFieldValueAndRemedy(t *testing.T) {
	good := newPlace(t, loopback.Address(t)).config
	for want, change := range map[string]func(*Config){
		`<nil>`: func(*Config) {},
		`run.when: "once" must be always, active or single`:        func(c *Config) { c.Run.When = "once" },
		`guard.service: is required with run.listen`:               func(c *Config) { c.Guard = nil },
		`run.listen: is required with run.target`:                  func(c *Config) { c.Run.Listen = "" },
		`run.listen: "e1:7500" must be an IP address with a port`:  func(c *Config) { c.Run.Listen = "e1:7500" },
		`run.listen: "0.0.0.0:7500" must have this machine's`:      func(c *Config) { c.Run.When, c.Run.Listen = Single, "0.0.0.0:7500" },
		`run.listen: "0.0.0.0:3000" includes run.target`:           func(c *Config) { c.Run.Listen = "0.0.0.0:3000" },
		`run.listen: "127.0.0.1:3000" includes run.target`:         func(c *Config) { c.Run.Listen = c.Run.Target },
		`run.target: "" must be the program's own loopback`:        func(c *Config) { c.Run.Target = "" },
		`run.target: "10.1.0.5:3000" must be the program's own`:    func(c *Config) { c.Run.Target = "10.1.0.5:3000" },
		`run.health: "healthz" must be a path, as in /healthz`:     func(c *Config) { c.Run.Health = "healthz" },
		`run.host: "https://a.example" must be a host name, as in`: func(c *Config) { c.Run.Host = "https://a.example" },
		`run.agent: "e1"`: func(c *Config) { c.Run.Agent = "e1" },
		`run.instance: "a b" must have 1 to 253 letters`:  func(c *Config) { c.Run.Instance = "a b" },
		`run.stopTimeout: -1s must be above 0s and at mo`: func(c *Config) { c.Run.StopTimeout.Duration = -time.Second },
	} {
		config := good
		config.Listen, config.Guard = Listen{}, &Guard{Service: "shop"}
		config.Run = &Run{Listen: "10.1.0.5:7500", Target: "127.0.0.1:3000", Health: "/healthz?deep", Host: "a.example:8443"}
		change(&config)

		if got := fmt.Sprint(config.Validate()); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAWrongProgramIsRefusedBeforeItStarts(t *testing.T) {
	p, command := newPlace(t, loopback.Address(t)), []string{"true"}
	p.config.Certificates, p.config.Run = p.issue(identity.RoleWorkload, "cell/rz01.east"), &Run{Instance: "e1"}

	for want, program := range map[string]Program{
		`put its command after --`:                   {},
		`"no-such-program": executable file not`:     {Command: []string{"no-such-program"}},
		`--skip needs --job`:                         {Command: command, Skip: true},
		`--job needs --when active or --when single`: {Command: command, Job: "mail"},
		`--job: "a/b" must have`:                     {Command: command, Job: "a/b", When: Active},
		`guard.service: is required`:                 {Command: command, When: Active},
	} {
		_, err := RunProgram(t.Context(), p.config, program, slog.New(slog.DiscardHandler))
		if _, usage := errors.AsType[*process.UsageError](err); !usage || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a usage error with %q", err, want)
		}
	}

	if _, err := New(p.config, slog.New(slog.DiscardHandler)); !strings.Contains(fmt.Sprint(err), "use pentad run") {
		t.Errorf("a sidecar with run: got %v", err)
	}
}

func TestTwoServicesMayNameTheirJobsAlike(t *testing.T) {
	job := Program{Job: "backup"}
	if a, b := job.leaseName("gitea"), job.leaseName("dns"); a == b || a == (Program{}).leaseName("gitea") {
		t.Errorf("got the leases %s and %s, want different ones, and neither the service's own", a, b)
	}
}
