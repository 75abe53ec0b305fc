package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"slices"
	"sync"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/internal/control/overview"
)

// Summarizer returns what pentad status concludes from the servers that answered. It must be pure.
type Summarizer func([]*server.Status) Summary

// Summary has the conclusions of pentad status.
type Summary struct {
	// Best is the best informed server, or nil if none answered.
	Best     *server.Status
	Verdicts []overview.Verdict
	Outages  answers.Outages
	// Live are the clusters whose agents have recently contacted a server.
	Live []server.ClusterStatus
	// Text is what the command prints.
	Text string
}

// estate has the facts about an estate.
type estate struct {
	Summary
	servers []*asked
	// own is the operator's certificate, if the kubeconfig has one.
	own []checkup.Certificate
}

// asked has the answers of a server. status and checkup are valid if their answers have no error.
type asked struct {
	name                        string
	at                          client.Endpoint
	status                      server.Status
	checkup                     checkup.Server
	statusAnswer, checkupAnswer answer
}

var errNoAddress = errors.New("the kubeconfig lacks this server, and no leader gave its address")

// askEstate asks the servers of a kubeconfig, and then those that only the leader knows.
func askEstate(ctx context.Context, endpoints []client.Endpoint, summarize Summarizer) estate {
	e := estate{own: ownCertificate(endpoints[0].HTTP)}
	for _, at := range endpoints {
		e.servers = append(e.servers, &asked{name: cmp.Or(at.Context, at.URL), at: at})
	}
	askServers(ctx, e.servers)
	listed := len(e.servers)
	if best := summarize(e.statuses()).Best; best != nil {
		e.addOthers(best, endpoints[0].HTTP)
	}
	askServers(ctx, e.servers[listed:])
	slices.SortStableFunc(e.servers, func(a, b *asked) int { return cmp.Compare(a.name, b.name) })
	e.Summary = summarize(e.statuses())
	return e
}

// addOthers adds the servers that one server knows, and that were not asked yet.
func (e *estate) addOthers(knows *server.Status, credentials *http.Client) {
	for _, peer := range knows.Peers {
		at := client.Endpoint{HTTP: credentials}
		for _, m := range knows.Members {
			if m.Name == peer.Name && m.API != "" {
				at.URL = "https://" + m.API
			}
		}
		i := slices.IndexFunc(e.servers, func(s *asked) bool {
			return s.name == peer.Name || s.statusAnswer.err != nil && s.at.URL == at.URL
		})
		if i >= 0 {
			e.servers[i].name = peer.Name
		} else {
			e.servers = append(e.servers, &asked{name: peer.Name, at: at})
		}
	}
}

func askServers(ctx context.Context, servers []*asked) {
	var asking sync.WaitGroup
	for _, s := range servers {
		asking.Go(func() {
			s.statusAnswer = answer{err: errNoAddress}
			if s.at.URL != "" {
				s.statusAnswer = ask(ctx, answersIn, s.at, http.MethodGet, "/pentad/status", &s.status)
			}
			if s.statusAnswer.err == nil && s.status.Name == "" {
				s.statusAnswer.err = errors.New("the answer is not the status of a server")
			}
			if s.statusAnswer.err == nil && s.at.Context == "" && s.status.Name != s.name {
				s.statusAnswer = answer{err: errors.New("server " + s.status.Name + " answers at this address")}
			}
			if s.statusAnswer.err == nil {
				s.name = s.status.Name
			}
			s.checkupAnswer = s.post(ctx, checkup.Path, &s.checkup)
		})
	}
	asking.Wait()
}

// post asks for something that only admins get, unless the server has already failed to answer.
func (s *asked) post(ctx context.Context, path string, into any) answer {
	if s.statusAnswer.err != nil {
		return answer{err: errors.New("the server gave no status")}
	}
	a := ask(ctx, measuresIn, s.at, http.MethodPost, path, into)
	switch a.code {
	case http.StatusNotFound:
		a.err = errors.New("the server is of an earlier version")
	case http.StatusForbidden:
		a.err = errors.New("only admins may ask for it")
	}
	return a
}

func (e *estate) statuses() (all []*server.Status) {
	for _, s := range e.servers {
		if s.statusAnswer.err == nil {
			all = append(all, &s.status)
		}
	}
	return all
}

// measured returns the servers that sent measurements, those with the newest objects first.
func (e *estate) measured() []*asked {
	all := slices.DeleteFunc(slices.Clone(e.servers), func(s *asked) bool { return s.checkupAnswer.err != nil })
	slices.SortStableFunc(all, func(a, b *asked) int { return cmp.Compare(b.status.Revision, a.status.Revision) })
	return all
}

func ownCertificate(c *http.Client) []checkup.Certificate {
	config, err := utilnet.TLSClientConfig(c.Transport)
	if err != nil || config == nil || config.GetClientCertificate == nil {
		return nil
	}
	pair, err := config.GetClientCertificate(&tls.CertificateRequestInfo{})
	if err != nil || pair == nil || len(pair.Certificate) == 0 {
		return nil
	}
	leaf, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return nil
	}
	return []checkup.Certificate{checkup.Chain("your certificate", leaf)}
}
