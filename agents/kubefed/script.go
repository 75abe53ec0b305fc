package kubefed

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"
)

// script is a POSIX shell script under construction. Texts of the host get into it only through comment and command.
type script struct{ bytes.Buffer }

// Script returns the plan as a shell script. Commands that need a decision are comments, so the script can be run as it is.
func (p *Plan) Script() []byte {
	s := &script{}
	s.comment("The clusters of KubeFed join Pentad with these commands. Read them first, then run them with the kubeconfig of the estate:")
	s.comment("  KUBECONFIG=PENTAD sh FILE")
	for i := range p.Clusters {
		s.WriteByte('\n')
		s.member(&p.Clusters[i])
	}
	if len(p.NotConverted) > 0 {
		s.WriteByte('\n')
		s.remaining(p)
	}
	return s.Bytes()
}

func (s *script) member(m *Member) {
	about := m.Name
	for _, detail := range [][2]string{
		{"Kubernetes", m.KubernetesVersion}, {"at", m.APIEndpoint}, {"region", m.Region}, {"zone", strings.Join(m.Zones, " and ")},
	} {
		if detail[1] != "" {
			about += ", " + detail[0] + " " + detail[1]
		}
	}
	s.comment(about)
	if m.CenterGuessed {
		s.comment(fmt.Sprintf("The Center %s is a guess from the name of the zone. --center-of %s=CENTER sets another one.", m.Center, m.Name))
	}
	if len(m.Exports) == 0 {
		s.comment("KubeFed places no Services there, so the cluster exports only those with a ServiceExport.")
	}
	lines := []string{command(m.Join) + " |", "  " + command(m.Apply)}
	if len(m.Open) == 0 {
		s.WriteString(strings.Join(lines, "\n") + "\n")
		return
	}
	s.comment("Before you run this command:")
	for _, open := range m.Open {
		s.comment("- " + open)
	}
	for _, line := range lines {
		s.comment(line)
	}
}

func (s *script) remaining(p *Plan) {
	s.comment(`KubeFed still manages these objects. "pentad kubefed convert" turns them into Applications; for that, add --deploy to each join above.`)
	s.comment("")
	var table bytes.Buffer
	rows := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(rows, "KIND\tOBJECTS\tWITH OVERRIDES\tWHAT TO DO")
	for _, r := range p.NotConverted {
		objects := strconv.Itoa(r.Objects.Read)
		if r.Objects.More {
			objects = "over " + objects
		}
		fmt.Fprintf(rows, "%s\t%s\t%d\t%s\n", printable(r.Kind), objects, r.Overridden, r.Do)
	}
	_ = rows.Flush() // a buffer takes everything
	for line := range strings.Lines(table.String()) {
		s.comment("  " + line)
	}
	if len(p.Keep) > 0 {
		s.comment("")
		s.comment("When you delete a federated object, KubeFed deletes its copies in the clusters too, unless the object has an annotation.")
		s.comment("Delete a FederatedNamespace only when no other federated object is left in its namespace: otherwise KubeFed deletes their " +
			"copies, despite the annotation.")
		s.comment("This command annotates all federated objects. Run it before you delete any:")
		s.comment("  " + command(p.Keep))
	}
}

// comment writes one line, whatever the text has.
func (s *script) comment(text string) {
	s.WriteString(strings.TrimRight("# "+printable(text), " ") + "\n")
}

// printable replaces line ends and other control characters, which could end a comment or change a terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}

// plain is a word that a shell takes as it is.
var plain = regexp.MustCompile(`^[A-Za-z0-9_./:,@+-][A-Za-z0-9_./:,@+=-]*$`)

// command quotes the words of a command where a shell needs it.
func command(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = word
		if !plain.MatchString(word) {
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}
