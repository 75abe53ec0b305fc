package dev

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// directions prints where everything is and what to try.
func (s *Site) directions() {
	out := s.cfg.Out
	fmt.Fprintf(out, "\nThe estate is running.\n\n  kubeconfig  %s\n", s.Kubeconfig())
	if s.cfg.Kind != nil {
		s.kindDirections()
		return
	}
	fmt.Fprintf(out, "  logs        %s\n  registries  %s\n", s.path("logs"), s.path("registry"))
	fmt.Fprint(out, s.lookupDirections())
	if s.egress != "" {
		fmt.Fprintf(out, "  Envoy       http://%s is an HTTP proxy to every service; http://%s/status counts its client's calls\n",
			s.egress, s.Admin(s.egressClient))
	}
	fmt.Fprintln(out)
	fmt.Fprintf(out, "  %-10s %-8s %-24s %-22s %s\n", "region", "context", "API", "server's admin page", "relays (xDS)")
	for i, place := range s.estate.Places() {
		fmt.Fprintf(out, "  %-10s %-8s %-24s %-22s", place.Region, place.Center, "https://"+s.apis[i].API,
			"http://"+s.Admin(ServerName(place.Center)))
		for _, relay := range s.centers[place.Center].relays {
			fmt.Fprintf(out, " %s", relay)
		}
		fmt.Fprintln(out)
	}
	fmt.Fprint(out, s.joinDirections())
	first, last := s.estate.Places()[0], s.estate.Places()[len(s.apis)-1]
	fmt.Fprintf(out, `
Try, in another terminal:

  export KUBECONFIG=%s
  kubectl get pentad                 # everything that is declared
  kubectl --context %s get centers   # any server answers
  %s status --data %s
  $EDITOR %s   # set an instance to "state: Draining"
%s
Practise failures of a process, a center or a region:

  %s
  %s   # lists what is dead or cut off
  %s
  %s
  %s

Ctrl-C stops everything; the same command continues later.
`, shellWord(s.Kubeconfig()), last.Center, shellWord(s.cfg.Binary), shellWord(s.cfg.Data), shellWord(s.path("registry", first.Center+".yaml")),
		s.unitDirections(), s.devCommand("kill "+ServerName(last.Center)), s.devCommand("status"), s.devCommand("start "+ServerName(last.Center)),
		s.devCommand("cut "+last.Region), s.devCommand("heal "+last.Region))
}

// kindDirections is the rest of directions for an estate with kind clusters.
func (s *Site) kindDirections() {
	out := s.cfg.Out
	fmt.Fprintf(out, "  logs        %s\n  gateway     %s\n\n", s.path("logs"), s.front.url())
	const row = "  %-10s %-10s %-20s %s\n"
	fmt.Fprintf(out, row, "region", "context", "name in kind", "administrator's kubeconfig")
	for _, m := range s.members {
		fmt.Fprintf(out, row, m.Region, m.spec.Name, m.Name, m.Kubeconfig)
	}
	region := s.members[1].Region // it has a unit, and kubectl needs the first one
	fmt.Fprintf(out, `%s
Try, in another terminal:

  export KUBECONFIG=%s
  kubectl get clusters,applications,stores,unitizations
  curl -X POST '%s/orders?user=77'   # the answer names the user's cell
  sed s/blue/green/ %s | kubectl apply --server-side -f -   # a new release
  %s
  %s recovery start leave-%s --mode Disaster
  %s

Ctrl-C stops everything; the same command continues later.
`, s.joinDirections(), shellWord(s.Kubeconfig()), s.front.url(), shellWord(s.path("orders.yaml")),
		s.devCommand("kill "+region), shellWord(s.cfg.Binary), region, s.devCommand("start "+region))
}

// joinDirections says how a kind cluster of the user joins.
func (s *Site) joinDirections() string {
	if s.cfg.Listen == "" {
		return "\nOnly this machine reaches the servers. To let a kind cluster join, start with --listen " + ListenKind + ".\n"
	}
	if s.image.name == "" {
		return ""
	}
	places := s.estate.Places()
	return fmt.Sprintf(`
To let your own kind cluster NAME join, run this with your usual kubeconfig:

  kind load image-archive %s --name NAME
  %s cluster join NAME --center %s --network NAME --export default --image %s \
    --kubeconfig %s | kubectl --context kind-NAME apply -f -
`, shellWord(s.image.path), shellWord(s.cfg.Binary), places[slices.IndexFunc(places, Place.Full)].Center, s.image.name, shellWord(s.Kubeconfig()))
}

// unitDirections returns instructions for moving units, if there are any. The object is strict JSON, because kubectl 1.32 reads no YAML
// that begins with a brace. A here-document would not end, because its last line is indented here.
func (s *Site) unitDirections() string {
	if len(s.estate.Unitizations) == 0 {
		return ""
	}
	return fmt.Sprintf(`
  kubectl get unitizations,stores    # which unit owns which shards
  %[2]s switchover create leave --from-region %[1]s
  %[2]s switchover approve leave        # shows the plan and asks for approval
  %[2]s switchover explain leave
  %[2]s recovery init --region %[1]s --create   # a plan for its loss, to start in the console
`, s.estate.Places()[0].Region, shellWord(s.cfg.Binary))
}

// devCommand returns the command line of a subcommand of `pentad dev` for this estate.
func (s *Site) devCommand(words string) string {
	return fmt.Sprintf("%s dev %s --data %s", shellWord(s.cfg.Binary), words, shellWord(s.cfg.Data))
}

var plainWord = regexp.MustCompile(`^[\w./-]+$`)

// shellWord quotes a path if a shell would change it.
func shellWord(path string) string {
	if plainWord.MatchString(path) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}
