//go:build linux && e2e

package clusters

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

// envoyClient is a pod whose program calls over HTTP, with an Envoy in the same pod as its proxy.
const envoyClient = "Envoy"

const envoyImage = "pentad.test/envoy:1"

// throughEnvoy is the service's name in the estate. Without Envoy, it would lead only to pods of the client's own cluster.
const throughEnvoy = "http://orders.default/"

const envoyContainers = `
      - name: envoy
        image: %[1]s
        args: [--config-path, /etc/bootstrap/envoy.json, --disable-hot-restart, --concurrency, "1"]
        volumeMounts:
        - {name: identity, mountPath: /identity}
        - {name: bootstrap, mountPath: /etc/bootstrap}
      - name: client
        image: %[2]s
        args: [serve]
        env: [{name: http_proxy, value: "http://%[3]s"}]
        readinessProbe: {httpGet: {port: 8080, path: /}, periodSeconds: 1}`

// startEnvoys starts an envoyClient in the clusters of some centers, and returns when each gets answers.
func (s *story) startEnvoys(executable string, centers ...string) (all []*caller) {
	s.Helper()
	const listen = "127.0.0.1:15001"
	archive := filepath.Join(s.TempDir(), "envoy.tar")
	s.must(kube.WriteImage(archive, envoyImage, executable))
	for _, center := range centers {
		text, secrets, err := bootstrap.Envoy(bootstrap.EnvoyConfig{
			Config: s.inPod(center+"-envoy", center), Listen: listen, Admin: "127.0.0.1:15000", Secrets: "/etc/bootstrap",
		})
		s.must(err)
		c := s.cluster(center)
		s.must(c.Load(s.within(), archive))
		s.must(c.Apply(s.within(), certified(center, envoyClient, fmt.Sprintf(envoyContainers, envoyImage, shopImage, listen), envoyFiles(text, secrets))))
	}
	for _, center := range centers {
		c := s.cluster(center)
		s.must(c.WaitDeployment(s.within(), "default", "envoy-client"))
		client := s.callerIn(c, envoyClient, throughEnvoy)
		s.answered(client.address, throughEnvoy, c)
		all = append(all, client)
	}
	return all
}

func envoyExecutable(t *testing.T) string {
	t.Helper()
	envoy := os.Getenv("PENTAD_ENVOY")
	if envoy == "" {
		suite.Need(t, errors.New("PENTAD_ENVOY must name the executable of Envoy: make e2e-clusters sets it"))
	}
	return envoy
}

// inPod describes a data plane in a certified pod.
func (f *federation) inPod(node, center string) bootstrap.Config {
	return bootstrap.Config{
		Node: node, Region: f.Server(center).Region, Center: center, Relays: []string{relayService}, SingleRelay: true,
		Certificates: &bootstrap.Certificates{Certificate: podFiles.Cert, Key: podFiles.Key, CA: podFiles.CA},
	}
}

// envoyFiles returns the content of an Envoy's volume bootstrap.
func envoyFiles(text []byte, secrets map[string][]byte) map[string]string {
	files := map[string]string{"envoy.json": string(text)}
	for name, content := range secrets {
		files[name] = string(content)
	}
	return files
}
