package dubbo

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/agents/registry"
)

// Directory reads the URLs of one interface. Redis keeps them in a hash, and ZooKeeper below a node.
type Directory struct {
	Interface string
	// Protocol is the protocol that the Registry imports and exports.
	Protocol string
}

// Listing is one URL of a Directory.
type Listing struct {
	// Entry has an instance with Err if the URL can't be used.
	registry.Entry
	// Static and Started are the same as in Provider.
	Static  bool
	Started int64
	// OtherProtocol says that Err only reports another protocol. Many providers have a URL for each of their protocols, so such a URL is
	// worth reporting only if the directory has none with the wanted protocol.
	OtherProtocol bool
}

// Parse reads one URL.
func (d Directory) Parse(text string) Listing {
	p, err := ParseProvider(text)
	if err == nil && p.Name.Interface != d.Interface {
		err = fmt.Errorf("the provider has the interface %.300q, but is listed under %.300q", p.Name.Interface, d.Interface)
	}
	l := Listing{Entry: registry.Entry{Service: d.Interface}, Static: p.Static, Started: p.Started}
	if p.Name.Interface == d.Interface {
		l.Service = p.Name.String() // also for a bad URL, so that a Registry that imports only this service counts it
	}
	if err == nil {
		l.Instance = p.Instance
		if p.Protocol == d.Protocol {
			return l
		}
		l.OtherProtocol, err = true, otherProtocol(p.Protocol, d.Protocol)
	}
	l.Instance = registry.Instance{ID: "url-" + strconv.FormatUint(xxhash.Sum64String(text), 16), Err: err}
	return l
}

func otherProtocol(has, want string) error {
	return fmt.Errorf("the provider has the protocol %.40q, but the Registry imports %q: change its field protocol to import this provider", has, want)
}

// Services returns the instances of each group and version. After a restart, a provider has two URLs until its old session ends: the newer
// one counts.
func (d Directory) Services(urls []string) map[string][]registry.Instance {
	listings := make([]Listing, len(urls))
	for i, text := range slices.Sorted(slices.Values(urls)) {
		listings[i] = d.Parse(text)
	}
	if slices.ContainsFunc(listings, func(l Listing) bool { return l.Err == nil }) {
		listings = slices.DeleteFunc(listings, func(l Listing) bool { return l.OtherProtocol })
	}
	slices.SortStableFunc(listings, func(a, b Listing) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(b.Started, a.Started)) })
	services := map[string][]registry.Instance{}
	for _, l := range listings {
		if known := services[l.Service]; len(known) == 0 || known[len(known)-1].ID != l.ID {
			services[l.Service] = append(known, l.Instance)
		}
	}
	return services
}

// Own returns the entry in a URL, if self wrote it. An entry with another protocol has that protocol in its metadata. It then differs from
// the wanted entry, and the writer replaces it.
func (d Directory) Own(text, self string) (registry.Entry, bool) {
	if !strings.Contains(text, registry.OriginKey) {
		return registry.Entry{}, false
	}
	p, err := ParseProvider(text)
	if err != nil || p.Name.Interface != d.Interface || !p.Instance.Origin.WrittenBy(self) {
		return registry.Entry{}, false
	}
	if p.Protocol != d.Protocol {
		p.Instance.Metadata = map[string]string{"pentad-old-protocol": p.Protocol}
	}
	return registry.Entry{Service: p.Name.String(), Instance: p.Instance}, true
}

// Holds reports whether self wrote a URL for the service, host and port of an entry. State and weight are part of a URL, so a change of
// the entry must delete that URL.
func (d Directory) Holds(text, self string, entry registry.Entry) bool {
	own, ok := d.Own(text, self)
	return ok && own.Service == entry.Service && own.Host == entry.Host && own.Port == entry.Port
}
