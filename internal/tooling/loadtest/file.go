package loadtest

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/internal/tooling/loadtest/report"
	"pentad.dev/pentad/internal/tooling/loadtest/send"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

const (
	maxFile = 16 << 20
	maxRate = 1_000_000
	maxKeys = 1_000_000
	// maxItems limits the requests and the gateways.
	maxItems = 100
)

// File describes a load test. docs/guides/traffic/load-test.md explains its fields. Without Requests, another tool sends the load.
type File struct {
	Name        string                `json:"name"`
	Services    []string              `json:"services"`
	Unguarded   []string              `json:"unguarded,omitempty"`
	Checks      []v1alpha1.ShiftCheck `json:"checks"`
	Gateways    map[string]string     `json:"gateways,omitempty"`
	Requests    []send.Request        `json:"requests,omitempty"`
	Steps       Steps                 `json:"steps"`
	Good        Good                  `json:"good"`
	Keys        int                   `json:"keys,omitempty"`
	Timeout     metav1.Duration       `json:"timeout"`
	MaxDuration metav1.Duration       `json:"maxDuration"`
	CA          string                `json:"ca,omitempty"`
	Descriptors string                `json:"descriptors,omitempty"`

	// directory is the base of relative paths. Validate fills the other fields.
	directory   string
	urls        map[string]*url.URL
	roots       *x509.CertPool
	descriptors *protoregistry.Files
}

// Steps describes the rising load, in requests a second over all gateways.
type Steps struct {
	From        int             `json:"from"`
	To          int             `json:"to"`
	RisePercent int             `json:"risePercent"`
	Hold        metav1.Duration `json:"hold"`
	// Delay is the time before the first step, in which other commands can join.
	Delay metav1.Duration `json:"delay"`
}

// Good has the bounds for the marked calls of a good step.
type Good struct {
	MaxErrorPercent float64         `json:"maxErrorPercent"`
	MaxMeanLatency  metav1.Duration `json:"maxMeanLatency"`
}

// Load reads and validates a file. Every error is a process.UsageError.
func Load(path string) (*File, error) {
	f := &File{directory: filepath.Dir(path)}
	f.setDefaults() // before parsing, so that a 0 in the file is refused and not replaced
	data, err := readFile(path)
	if err != nil {
		return nil, &process.UsageError{Err: err}
	}
	return f, process.ParseConfig(path, data, f)
}

func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxFile+1))
	if len(data) > maxFile {
		return nil, fmt.Errorf("%s must have at most %d MiB", path, maxFile>>20)
	}
	return data, err
}

func (f *File) setDefaults() {
	f.Steps.RisePercent = cmp.Or(f.Steps.RisePercent, 10)
	f.Steps.Hold.Duration = cmp.Or(f.Steps.Hold.Duration, time.Minute)
	f.Good.MaxErrorPercent = cmp.Or(f.Good.MaxErrorPercent, 1)
	f.Good.MaxMeanLatency.Duration = cmp.Or(f.Good.MaxMeanLatency.Duration, 250*time.Millisecond)
	f.Timeout.Duration = cmp.Or(f.Timeout.Duration, 5*time.Second)
	f.MaxDuration.Duration = cmp.Or(f.MaxDuration.Duration, time.Hour)
}

// Validate checks the file, and reads the files that it names.
func (f *File) Validate() error {
	if len(f.Name) > 40 || len(validation.IsDNS1123Label(f.Name)) > 0 {
		return fmt.Errorf("name: %q: must be 1 to 40 lower-case letters, digits and hyphens, as in rehearsal", f.Name)
	}
	errs := []error{
		within("steps.risePercent", f.Steps.RisePercent, 1, 100),
		within("steps.hold", f.Steps.Hold.Duration, time.Second, time.Hour),
		within("steps.delay", f.Steps.Delay.Duration, 0, time.Hour),
		within("good.maxErrorPercent", f.Good.MaxErrorPercent, 0.001, 50),
		within("good.maxMeanLatency", f.Good.MaxMeanLatency.Duration, 10*time.Millisecond, time.Minute),
		within("timeout", f.Timeout.Duration, 10*time.Millisecond, time.Minute),
		within("keys", f.Keys, 0, maxKeys),
		f.readCA(), f.readDescriptors(),
	}
	for _, err := range v1alpha1.Validate(f.object(f.Name, "")) {
		errs = append(errs, errors.New(strings.TrimPrefix(err.Error(), "spec.")))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if len(f.Requests) > 0 {
		return f.validateLoad()
	}
	if len(f.Gateways) > 0 || f.Steps.From != 0 || f.Steps.To != 0 {
		return errors.New("requests: must list a request; if another tool sends the load, remove gateways, steps.from and steps.to")
	}
	return nil
}

func (f *File) validateLoad() error {
	errs := []error{
		within("steps.from", f.Steps.From, 1, maxRate), within("steps.to", f.Steps.To, f.Steps.From, maxRate),
		within("the number of gateways", len(f.Gateways), 1, maxItems), within("the number of requests", len(f.Requests), 1, maxItems),
	}
	f.urls = map[string]*url.URL{}
	for name, address := range f.Gateways {
		u, err := url.Parse(address)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.TrimSuffix(address, "/") != u.Scheme+"://"+u.Host {
			errs = append(errs, fmt.Errorf("gateways[%q]: must be a URL without a user or a path, as in https://hz.shop.example.com", name))
		}
		f.urls[name] = u
	}
	for i, r := range f.Requests {
		if err := r.Validate(f.descriptors); err != nil {
			errs = append(errs, fmt.Errorf("requests[%d].%w", i, err))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	steps := len(f.Steps.rates())
	if needs := f.Steps.Delay.Duration + time.Duration(steps)*f.Steps.Hold.Duration; needs >= f.MaxDuration.Duration {
		return fmt.Errorf("maxDuration: %s: the %d steps take %s; raise it, or raise steps.from", f.MaxDuration.Duration, steps, needs)
	}
	return nil
}

func within[T cmp.Ordered](field string, value, least, most T) error {
	if value >= least && value <= most {
		return nil
	}
	return fmt.Errorf("%s: %v: must be from %v to %v", field, value, least, most)
}

func (f *File) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(f.directory, name)
}

func (f *File) readCA() error {
	if f.CA == "" {
		return nil
	}
	text, err := outbound.ReadText(f.path(f.CA))
	if err != nil {
		return fmt.Errorf("ca: %w", err)
	}
	if f.roots = x509.NewCertPool(); !f.roots.AppendCertsFromPEM([]byte(text)) {
		return fmt.Errorf("ca: %q: must be a file with certificates in PEM", f.CA)
	}
	return nil
}

func (f *File) readDescriptors() error {
	if f.Descriptors == "" {
		return nil
	}
	data, err := readFile(f.path(f.Descriptors))
	if err != nil {
		return fmt.Errorf("descriptors: %w", err)
	}
	set := &descriptorpb.FileDescriptorSet{}
	if err = proto.Unmarshal(data, set); err == nil {
		f.descriptors, err = protodesc.NewFiles(set)
	}
	if err != nil {
		return fmt.Errorf("descriptors: %q: must be a file from protoc --include_imports --descriptor_set_out: %w", f.Descriptors, err)
	}
	return nil
}

// rates returns the load of each step, or nothing if another tool sends the load.
func (s Steps) rates() (rates []float64) {
	if s.From == 0 {
		return nil
	}
	for rate := s.From; rate < s.To; rate += max(1, rate*s.RisePercent/100) {
		rates = append(rates, float64(rate))
	}
	return append(rates, float64(s.To))
}

// warning describes a hold that is too short for the relays' default interval. The servers don't know the interval in use.
func (s Steps) warning() string {
	const intervals, defaultInterval = 6, 5 * time.Second
	if s.Hold.Duration >= intervals*defaultInterval {
		return ""
	}
	return fmt.Sprintf("steps.hold: %s: load reports lag behind the steps unless the relays' loadInterval is at most %s; with the default, use at least %s",
		s.Hold.Duration, (s.Hold.Duration / intervals).Truncate(time.Millisecond), intervals*defaultInterval)
}

func (f *File) bounds() report.Bounds {
	return report.Bounds{ErrorPercent: f.Good.MaxErrorPercent, MeanMillis: 1000 * f.Good.MaxMeanLatency.Seconds()}
}

func (f *File) object(name, credential string) *v1alpha1.LoadTest {
	return &v1alpha1.LoadTest{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.LoadTestSpec{
		Services: f.Services, Unguarded: f.Unguarded, Checks: f.Checks, MaxDuration: f.MaxDuration, CredentialSHA256: mark.Hash(credential),
	}}
}
