//go:build linux && e2e

package apply

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"

	"pentad.dev/pentad/e2e-multicluster/kube/processes"
)

func namesAWebhook(r *rig) {
	if _, ok := r.Cluster.Cluster.(*processes.Cluster); !ok {
		r.Skip("only the provider processes lets the API server call the test")
	}
	chain, key, err := cert.GenerateSelfSignedCertKey(processes.Hub.String(), nil, nil)
	must(r, err)
	pair, err := tls.X509KeyPair(chain, key)
	must(r, err)
	listener, err := tls.Listen("tcp", processes.Hub.String()+":0", &tls.Config{Certificates: []tls.Certificate{pair}})
	must(r, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		var review admissionv1.AdmissionReview
		if json.NewDecoder(q.Body).Decode(&review) == nil {
			review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Result: &metav1.Status{Message: "not by " + review.Request.UserInfo.Username}}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(review)
		}
	})}
	go server.Serve(listener)
	defer server.Close()
	r.create("test", fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: a}, webhooks: [
{name: policy.example.com, sideEffects: None, admissionReviewVersions: [v1], objectSelector: {matchLabels: {refuse: me}},
rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}], clientConfig: {url: "https://%s", caBundle: %s}}]}`,
		listener.Addr(), base64.StdEncoding.EncodeToString(chain)))
	document := configMap("a, labels: {refuse: me}", "")
	r.until(func() error {
		u := r.object(document)
		if _, err := clientOf(r.admin, u).Create(r.Context(), u, metav1.CreateOptions{DryRun: dryRunAll}); err == nil {
			return errors.New("the webhook isn't in force")
		}
		return nil
	})
	r.assign(assignment{Next: r.release(document)}, `"Refused"`, "ConfigMap/webhook/a", "policy.example.com", "not by system:serviceaccount:webhook:pentad-deployer")
}
