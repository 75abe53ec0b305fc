//go:build linux && e2e

package clusters

import (
	"fmt"
	"path/filepath"

	"pentad.dev/pentad/e2e-multicluster/kube"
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
			Config: bootstrap.Config{
				Node: center + "-envoy", Region: s.Server(center).Region, Center: center, Relays: []string{relayService}, SingleRelay: true,
				Certificates: &bootstrap.Certificates{Certificate: podFiles.Cert, Key: podFiles.Key, CA: podFiles.CA},
			},
			Listen: listen, Admin: "127.0.0.1:15000", Secrets: "/etc/bootstrap",
		})
		s.must(err)
		files := map[string]string{"envoy.json": string(text)}
		for name, content := range secrets {
			files[name] = string(content)
		}
		c := s.cluster(center)
		s.must(c.Load(s.within(), archive))
		s.must(c.Apply(s.within(), certified(center, envoyClient, fmt.Sprintf(envoyContainers, envoyImage, shopImage, listen), files)))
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
