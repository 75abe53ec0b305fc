//go:build linux && e2e

package clusters

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"

	"pentad.dev/pentad/e2e-multicluster/kube/processes"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
)

// refusedIngress is the name that the stand-in for ingress-nginx's webhook refuses.
const refusedIngress = "refused"

// standIns has the containers whose work other objects depend on, by namespace and name. The test's own program does that work,
// with the pod's ServiceAccount.
var standIns = map[string]func(context.Context, kubernetes.Interface) error{
	"ingress-nginx/create": func(ctx context.Context, c kubernetes.Interface) error {
		chain, key, err := cert.GenerateSelfSignedCertKey("ingress-nginx-controller-admission.ingress-nginx.svc", nil, nil)
		return errors.Join(err, createSecret(ctx, c, "ingress-nginx", "ingress-nginx-admission", map[string][]byte{"cert": chain, "key": key}))
	},
	"ingress-nginx/patch": func(ctx context.Context, c kubernetes.Interface) error {
		secret, err := c.CoreV1().Secrets("ingress-nginx").Get(ctx, "ingress-nginx-admission", metav1.GetOptions{})
		if err != nil {
			return err
		}
		return injectCA(ctx, c, "ingress-nginx-admission", secret.Data["cert"], new(registrationv1.Fail))
	},
	"ingress-nginx/controller": func(context.Context, kubernetes.Interface) error {
		if os.Getenv("BROKEN") != "" {
			return errors.New("broken")
		}
		webhook := webhookOf(func(r *admissionv1.AdmissionRequest) ([]byte, bool) { return nil, r.Name != refusedIngress })
		return http.ListenAndServeTLS(":8443", "/usr/local/certificates/cert", "/usr/local/certificates/key", webhook)
	},
	"cert-manager/cert-manager-cainjector": func(ctx context.Context, c kubernetes.Interface) error {
		return thenIdle(injectCA(ctx, c, "cert-manager-webhook", anyCA(), nil), injectMutatingCA(ctx, c, "cert-manager-webhook"))
	},
	"metallb-system/controller": func(ctx context.Context, c kubernetes.Interface) error {
		return thenIdle(createSecret(ctx, c, "metallb-system", "memberlist", nil),
			injectCA(ctx, c, "metallb-webhook-configuration", anyCA(), nil))
	},
	"metrics-server/metrics-server": func(context.Context, kubernetes.Interface) error {
		listener, _, err := listenTLS(":10250", "metrics-server")
		if err != nil {
			return err
		}
		return http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprint(w, `{"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": "metrics.k8s.io/v1beta1",
				"resources": [{"name": "nodes", "kind": "NodeMetrics", "verbs": []}]}`)
		}))
	},
}

// runStandIn is the program of a container in standIns.
func runStandIn(name string) error {
	config, err := rest.InClusterConfig()
	if err != nil {
		return err
	}
	return standIns[name](context.Background(), kubernetes.NewForConfigOrDie(config))
}

func thenIdle(errs ...error) error {
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return http.ListenAndServe("127.0.0.1:0", nil)
}

func anyCA() []byte {
	chain, _, _ := cert.GenerateSelfSignedCertKey("unused", nil, nil) // without it, the release doesn't become ready
	return chain
}

func createSecret(ctx context.Context, c kubernetes.Interface, namespace, name string, data map[string][]byte) error {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: data}
	_, err := c.CoreV1().Secrets(namespace).Create(ctx, secret, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// injectCA sets the caBundle of a configuration's webhooks, and their policy unless that is nil.
func injectCA(ctx context.Context, c kubernetes.Interface, name string, ca []byte, policy *registrationv1.FailurePolicyType) error {
	client := c.AdmissionregistrationV1().ValidatingWebhookConfigurations()
	configuration, err := client.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}

	for i := range configuration.Webhooks {
		if configuration.Webhooks[i].ClientConfig.CABundle = ca; policy != nil {
			configuration.Webhooks[i].FailurePolicy = policy
		}
	}
	_, err = client.Update(ctx, configuration, metav1.UpdateOptions{})
	return err
}

func injectMutatingCA(ctx context.Context, c kubernetes.Interface, name string) error {
	client := c.AdmissionregistrationV1().MutatingWebhookConfigurations()
	configuration, err := client.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}

	configuration.Webhooks[0].ClientConfig.CABundle = anyCA()
	_, err = client.Update(ctx, configuration, metav1.UpdateOptions{})
	return err
}

func listenTLS(address, host string) (_ net.Listener, chain []byte, _ error) {
	chain, key, err := cert.GenerateSelfSignedCertKey(host, nil, nil)
	if err != nil {
		return nil, nil, err
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, nil, err
	}

	listener, err := tls.Listen("tcp", address, &tls.Config{Certificates: []tls.Certificate{pair}})
	return listener, chain, err
}

// webhookOf returns a webhook that answers with a JSON patch, which may be nil, and a verdict.
func webhookOf(judge func(*admissionv1.AdmissionRequest) (patch []byte, allowed bool)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if json.NewDecoder(r.Body).Decode(&review) != nil || review.Request == nil {
			return
		}

		answer := &admissionv1.AdmissionResponse{UID: review.Request.UID}
		if answer.Patch, answer.Allowed = judge(review.Request); answer.Patch != nil {
			answer.PatchType = new(admissionv1.PatchTypeJSONPatch)
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(admissionv1.AdmissionReview{TypeMeta: review.TypeMeta, Response: answer})
	}
}

// replaceContainers makes new pods start without their public images. A webhook gives each container the program sleep, or true if it is to
// end, or its stand-in. It removes probes and access to the node. Environment, volumes, users and ServiceAccounts stay as declared.
func (w *world) replaceContainers(cluster providers.Cluster) {
	if _, ok := cluster.Cluster.(*processes.Cluster); !ok {
		w.Skip("only the provider processes lets the API server call the test")
	}
	listener, chain, err := listenTLS(processes.Hub.String()+":0", processes.Hub.String())
	w.must(err)

	server := &http.Server{Handler: webhookOf(func(r *admissionv1.AdmissionRequest) ([]byte, bool) {
		var pod corev1.Pod
		if json.Unmarshal(r.Object.Raw, &pod) != nil {
			return nil, false
		}
		withoutImages(r.Namespace, &pod.Spec)
		patch, err := json.Marshal([]any{map[string]any{"op": "replace", "path": "/spec", "value": pod.Spec}})
		return patch, err == nil
	})}
	go func() { _ = server.Serve(listener) }()
	w.Cleanup(func() { _ = server.Close() })

	w.must(cluster.Apply(w.within(), fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration,
metadata: {name: stand-ins}, webhooks: [{name: stand-ins.example.com, sideEffects: None, admissionReviewVersions: [v1], timeoutSeconds: 30,
namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [pentad-system, kube-system]}]},
objectSelector: {matchExpressions: [{key: pentad.dev/pull, operator: DoesNotExist}]},
rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}],
clientConfig: {url: "https://%s", caBundle: %s}}]}`, listener.Addr(), base64.StdEncoding.EncodeToString(chain))))
}

func withoutImages(namespace string, pod *corev1.PodSpec) {
	replace := func(c *corev1.Container, ends bool) {
		c.Image, c.ImagePullPolicy, c.WorkingDir = "stand-in", corev1.PullIfNotPresent, ""
		c.StartupProbe, c.ReadinessProbe, c.LivenessProbe, c.Lifecycle = nil, nil, nil, nil
		c.Resources = corev1.ResourceRequirements{}

		switch name := namespace + "/" + c.Name; {
		case standIns[name] != nil:
			c.Image, c.Command, c.Args = shopImage, nil, []string{"stand-in", name}
			if name == "ingress-nginx/controller" { // or else a broken one would be ready for a moment
				c.ReadinessProbe = &corev1.Probe{ProbeHandler: corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(8443)}}}
			}
		case ends:
			c.Command, c.Args = []string{"/bin/true"}, nil
		default:
			c.Command, c.Args = []string{"/bin/sleep", "3600"}, nil
		}
	}
	for i := range pod.InitContainers {
		replace(&pod.InitContainers[i], true)
	}
	for i := range pod.Containers {
		replace(&pod.Containers[i], pod.RestartPolicy != corev1.RestartPolicyAlways)
	}

	if security := pod.SecurityContext; security != nil && security.RunAsUser == nil { // the public image would name one
		security.RunAsUser = new(int64(65532))
	}
	pod.HostNetwork, pod.TerminationGracePeriodSeconds = false, new(int64(1))
	for i, volume := range pod.Volumes {
		if volume.HostPath != nil {
			pod.Volumes[i].VolumeSource = corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}
		}
	}
}
