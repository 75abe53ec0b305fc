package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar"
)

// applicationDropIn has the places for the prefix of the unit's command, the directory of the configuration, and the command. pentad run
// is the unit's main process, and needs time to finish requests and to stop the program.
const applicationDropIn = setup.Heading + `[Unit]
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=
ExecStart=%s/usr/bin/pentad run --config %s/run.yaml -- %s
Restart=always
RestartSec=2s
WatchdogSec=0
KillMode=mixed
KillSignal=SIGTERM
TimeoutStopSec=40s
`

// stagedDropIn is where an application's drop-in waits for Adopt.
func stagedDropIn(application string) string { return setup.RunDir(application) + "/unit.conf" }

// instance plans the files of an application. Adopt restarts it with them.
func (in *installation) instance(ctx context.Context, i setup.Instance) {
	dir, u := setup.RunDir(i.Application), showUnit(ctx, i.Unit)
	config := files(in.bundle.FilesIn(dir))

	var run sidecar.Config
	err := process.ParseConfig("run.yaml", config[dir+"/run.yaml"], &run)
	if err == nil {
		config[stagedDropIn(i.Application)], err = in.wrap(ctx, i, u, run.Run != nil && run.Run.When == sidecar.Single)
	}
	owner, ownerErr := accountOf(cmp.Or(u["User"], "root"))
	if err = cmp.Or(err, ownerErr); err != nil {
		in.refuse("application %s: %s: %v", i.Application, i.Unit, err)
		return
	}

	in.needPorts(i.Unit, "set databasePort in the setup file", i.Listens[0])
	in.needPorts(i.Unit, "", i.Listens[1:]...)
	if in.journal.Units[i.Application] == nil {
		in.journal.Units[i.Application] = &unitHistory{Active: u.active(), Enabled: u.enabled()}
	}

	done := mark("application-" + i.Application)
	expired := hasExpired(run.DataDir)
	if config.differ() || !exists(run.DataDir) || expired {
		in.add("write "+dir, func(context.Context) error {
			err := errors.Join(makeDir(run.DataDir, 0o700, owner), config.writeFor(dir, owner))
			if expired {
				err = errors.Join(err, done.clear())
			}
			return err
		})
	}

	if !done.is(config.settings().digest()) || !exists(dropIn(i.Unit)) || expired {
		in.later(fmt.Sprintf("once the database is under its keeper, restart %s under pentad run", i.Unit))
		in.note("Give %s the database address %s before you run `pentad setup apply`. That address works once this command has ended.",
			i.Application, i.Listens[0])
	}
}

// wrap returns the drop-in that puts pentad run in front of a unit's command.
func (in *installation) wrap(ctx context.Context, i setup.Instance, u unit, single bool) ([]byte, error) {
	var texts []string
	for _, path := range append([]string{u["FragmentPath"]}, strings.Fields(u["DropInPaths"])...) {
		if text, err := os.ReadFile(path); err == nil && path != dropIn(i.Unit) {
			texts = append(texts, string(text))
		}
	}

	commands := startCommands(texts)
	switch {
	case !u.loaded():
		return nil, errors.New("this machine has no such unit: install the application here, or correct unit in the setup file")
	case len(commands) != 1 || slices.Contains([]string{"forking", "oneshot", "dbus"}, u["Type"]):
		return nil, errors.New("it must have one ExecStart, whose program stays in the foreground: use Type=simple")
	case u["DynamicUser"] == "yes" || u["RootDirectory"] != "" || u["RootImage"] != "" || u["PrivateNetwork"] == "yes":
		return nil, errors.New("pentad run can't work with DynamicUser, RootDirectory, RootImage or PrivateNetwork: remove that setting")
	case strings.Contains(u["TriggeredBy"], ".socket"):
		return nil, fmt.Errorf("%s activates it: disable that, and let the program listen on its port itself", u["TriggeredBy"])
	}

	start := strings.TrimLeft(commands[0], "-:")
	if strings.ContainsAny(start[:min(1, len(start))], "@+!|") {
		return nil, fmt.Errorf("its ExecStart begins with %q: remove that prefix", start[:1])
	}
	text := fmt.Sprintf(applicationDropIn, strings.TrimSuffix(commands[0], start), setup.RunDir(i.Application), start)

	if u["ProtectSystem"] == "strict" {
		text += "ReadWritePaths=" + setup.RunDataDir(i.Application) + "\n"
	}
	if u["ExecStartPre"] != "" || u["ExecStartPost"] != "" {
		in.note("%s has ExecStartPre or ExecStartPost. These run on both sides, and can't count on the database or the program.", i.Unit)
	}
	if single {
		return []byte(text + "RestrictNamespaces=no\n"), checkIsolation(ctx, u)
	}
	return []byte(text), nil
}

// checkIsolation returns an error if pentad run would refuse when: single in this unit.
func checkIsolation(ctx context.Context, u unit) error {
	if filter := u["SystemCallFilter"]; filter != "" && filter != "~" {
		return errors.New("when: single needs a PID namespace, which its SystemCallFilter may forbid: remove that, or use when: active")
	}
	if strings.Contains(u["AmbientCapabilities"], "cap_sys_admin") {
		return nil
	}

	probe := command{args: []string{"unshare", "--map-root-user", "--pid", "--fork", "true"}, user: u["User"]}
	if _, err := probe.run(ctx); err != nil {
		return fmt.Errorf("when: single needs a PID namespace, which its user can't create (%w): add AmbientCapabilities=CAP_SYS_ADMIN, "+
			"which pentad run doesn't pass on, or use when: active", err)
	}
	return nil
}

// startCommands returns the values of ExecStart that are in force after some unit files. See systemd.syntax(7).
func startCommands(texts []string) (commands []string) {
	for _, text := range texts {
		section, line := "", ""
		for part := range strings.Lines(strings.TrimPrefix(text, "\ufeff") + "\n\n") { // an empty line ends a continued one
			if part = strings.TrimSpace(part); strings.HasPrefix(part, "#") || strings.HasPrefix(part, ";") {
				continue
			}
			if start, continued := strings.CutSuffix(part, `\`); continued {
				line += start + " "
				continue
			}

			whole := line + part
			line = ""
			key, value, _ := strings.Cut(whole, "=")
			switch value = strings.TrimSpace(value); {
			case strings.HasPrefix(whole, "["):
				section = whole
			case section != "[Service]" || strings.TrimSpace(key) != "ExecStart":
			case value == "":
				commands = nil
			default:
				commands = append(commands, value)
			}
		}
	}
	return commands
}
