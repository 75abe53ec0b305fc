package drill

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/agents/autoscaling"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/dev/sample/record"
)

const (
	// scaleEvery is the time between two decisions of the autoscaler. Each adds or drains at most scaleBy instances in a center.
	scaleEvery = time.Second
	scaleBy    = 2
)

// autoscaler stands for the autoscalers of all clusters. Like KEDA, it knows only the metric of each cluster's agent. It adds spare
// instances to the cluster's registry, and drains them again. It is safe for concurrent use.
type autoscaler struct {
	drill *Drill

	mu     sync.Mutex
	groups []*scaledGroup
}

// scaledGroup contains the instances of the sale's service in one center.
type scaledGroup struct {
	saleCenter
	place     dev.Place
	instances []sample.Instance
	// The first ready instances are in use. planned is the number that the last known metric asks for, and quota a further limit.
	ready, planned, quota int
}

// want returns the number of instances that the group should have.
func (g *scaledGroup) want() int { return max(g.least, min(g.planned, g.most, g.quota)) }

func newAutoscaler(d *Drill) *autoscaler { return &autoscaler{drill: d} }

// add begins to scale a center, and records the instances that its registry lists at first.
func (a *autoscaler) add(place dev.Place) error {
	instances, err := a.drill.site.Instances(place.Center)
	if err != nil {
		return err
	}
	centers := saleCenters()
	g := &scaledGroup{
		saleCenter: centers[slices.IndexFunc(centers, func(c saleCenter) bool { return c.name == place.Center })], place: place,
		instances: slices.DeleteFunc(instances, func(in sample.Instance) bool { return in.Service != dev.SaleService }), quota: dev.MostInstances,
	}
	for g.ready = 0; g.ready < g.least; g.ready++ {
		a.drill.recorder.register(a.drill.registration(record.Now(), place, g.instances[g.ready], true))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.groups = append(a.groups, g)
	return nil
}

func (a *autoscaler) remove(center string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.groups = slices.DeleteFunc(a.groups, func(g *scaledGroup) bool { return g.name == center })
}

// each calls use for each group, under the lock.
func (a *autoscaler) each(use func(*scaledGroup)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range a.groups {
		use(g)
	}
}

// limit sets the quota of a center.
func (a *autoscaler) limit(center string, instances int) {
	a.each(func(g *scaledGroup) {
		if g.name == center {
			g.quota = instances
		}
	})
}

// addresses returns the addresses of the instances that are in use in a center.
func (a *autoscaler) addresses(center string) (addresses []string) {
	a.each(func(g *scaledGroup) {
		for i := 0; g.name == center && i < g.ready; i++ {
			addresses = append(addresses, g.instances[i].Listen)
		}
	})
	return addresses
}

// unsettled names a center that doesn't have the instances that it should have. It is empty if there is none.
func (a *autoscaler) unsettled() string { return a.other((*scaledGroup).want) }

// aboveLeast names a center that has more instances than before the sale. It is empty if there is none.
func (a *autoscaler) aboveLeast() string { return a.other(func(g *scaledGroup) int { return g.least }) }

func (a *autoscaler) other(want func(*scaledGroup) int) (text string) {
	a.each(func(g *scaledGroup) {
		if g.ready != want(g) {
			text = fmt.Sprintf("%s has %d instances, not %d", g.name, g.ready, want(g))
		}
	})
	return text
}

// run scales until ctx ends. While the planned load of a center is unknown, its instances stay.
func (a *autoscaler) run(ctx context.Context) error {
	for pause(ctx, scaleEvery) == nil {
		var groups []*scaledGroup
		a.each(func(g *scaledGroup) { groups = append(groups, g) })
		for _, g := range groups {
			if load, known := a.plannedLoad(ctx, g.name); known {
				if err := a.scale(g, load); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (a *autoscaler) scale(g *scaledGroup, load float64) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	g.planned = int(math.Ceil(load / float64(dev.SafeCalls)))
	for range scaleBy {
		i, state := g.ready, dev.Ready
		switch {
		case g.ready < g.want():
			g.ready++
		case g.ready > g.want():
			g.ready--
			i, state = g.ready, dev.Draining
		default:
			return nil
		}
		at, err := a.drill.site.Registry(g.name).Put(g.instances[i], state)
		if err != nil {
			return err
		}
		a.drill.recorder.register(a.drill.registration(at, g.place, g.instances[i], state == dev.Ready))
	}
	return nil
}

// plannedLoad reads the planned load of the sale's service from the agent of a center.
func (a *autoscaler) plannedLoad(ctx context.Context, center string) (load float64, known bool) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+a.drill.site.Admin(dev.AgentName(center))+"/metrics", nil)
	if err != nil {
		return 0, false
	}
	request.Header.Set("Accept-Encoding", "identity") // compression would only cost processor time
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, false
	}
	defer response.Body.Close()
	return plannedOf(response.Body, dev.SaleService)
}

// plannedOf finds the planned load of a service on a page of metrics.
func plannedOf(page io.Reader, service string) (load float64, known bool) {
	label := fmt.Sprintf("%s=%q", autoscaling.ServiceLabel, service)
	for lines := bufio.NewScanner(page); lines.Scan(); {
		series, value, _ := strings.Cut(lines.Text(), " ")
		if strings.HasPrefix(series, autoscaling.Metric+"{") && strings.Contains(series, label) {
			number, err := strconv.ParseFloat(value, 64)
			load, known = number, err == nil
		}
	}
	return load, known
}
