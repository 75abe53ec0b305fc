package autoscaling

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"time"

	"golang.org/x/net/netutil"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Group and Version name the external metrics API of Kubernetes.
const Group, Version = "external.metrics.k8s.io", "v1beta1"

const (
	groupVersion = Group + "/" + Version
	listKind     = "ExternalMetricValueList"
)

// Limits of requests. Every pod of the cluster can open a connection.
const (
	maxHeader      = 64 << 10
	maxConnections = 256
	answerWithin   = 10 * time.Second
)

// API serves the planned load by the external metrics API. Its only caller is kube-apiserver, which has authorized the user before it
// passes a request on. All fields are required.
type API struct {
	Load     Load
	Listener net.Listener
	// TLS has the agent's certificate.
	TLS *tls.Config
	// Verify returns an error unless a client's chain of certificates belongs to kube-apiserver.
	Verify func([]*x509.Certificate) error
	Log    *slog.Logger
}

// Run serves until ctx ends. It closes the listener.
func (a API) Run(ctx context.Context) error {
	server := &http.Server{
		Handler: a.handler(), MaxHeaderBytes: maxHeader, ReadTimeout: answerWithin, WriteTimeout: answerWithin,
		ErrorLog: slog.NewLogLogger(a.Log.Handler(), slog.LevelDebug), // the APIService's condition shows failed handshakes
	}
	// A replica that stands by forwards connections only for a while, and must not end one in the middle of a request.
	server.SetKeepAlivesEnabled(false)
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	config := a.TLS.Clone()
	config.ClientAuth = tls.RequestClientCert // the handler checks it, so that a refusal can say why
	if err := server.Serve(tls.NewListener(netutil.LimitListener(a.Listener, maxConnections), config)); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (a API) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /apis/"+groupVersion, discover)
	mux.HandleFunc("GET /apis/"+groupVersion+"/namespaces/{namespace}/"+Metric, a.read)
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound, fmt.Errorf("the agent of Pentad serves only GET of the external metric %s", Metric))
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := a.Verify(r.TLS.PeerCertificates); err != nil {
			refuse(w, http.StatusUnauthorized, metav1.StatusReasonUnauthorized,
				fmt.Errorf("only kube-apiserver may read external metrics here, with its front-proxy certificate: %w", err))
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// discover answers even while the load is unknown. Kubernetes probes this path, and deletes no namespace while it fails.
func discover(w http.ResponseWriter, _ *http.Request) {
	respond(w, http.StatusOK, metav1.APIResourceList{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "APIResourceList"}, GroupVersion: groupVersion,
		APIResources: []metav1.APIResource{{Name: Metric, Namespaced: true, Kind: listKind, Verbs: metav1.Verbs{"get"}}},
	})
}

// valueList is the ExternalMetricValueList of k8s.io/metrics.
type valueList struct {
	metav1.TypeMeta
	Metadata metav1.ListMeta `json:"metadata"`
	Items    []value         `json:"items"`
}

type value struct {
	MetricName   string            `json:"metricName"`
	MetricLabels map[string]string `json:"metricLabels"`
	Timestamp    metav1.Time       `json:"timestamp"`
	Value        string            `json:"value"`
}

func (a API) read(w http.ResponseWriter, r *http.Request) {
	service, err := selected(r.PathValue("namespace"), r.URL.Query().Get("labelSelector"))
	if err != nil {
		refuse(w, http.StatusBadRequest, metav1.StatusReasonBadRequest, err)
		return
	}
	switch calls, err := a.Load.Of(service); {
	case errors.Is(err, ErrNoService):
		refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound, err)
	case err != nil:
		refuse(w, http.StatusServiceUnavailable, metav1.StatusReasonServiceUnavailable, err)
	default:
		respond(w, http.StatusOK, valueList{TypeMeta: metav1.TypeMeta{APIVersion: groupVersion, Kind: listKind}, Items: []value{{
			MetricName: Metric, MetricLabels: map[string]string{ServiceLabel: service}, Timestamp: metav1.Now(), Value: strconv.FormatUint(calls, 10),
		}}})
	}
}

// refuse answers with a Status. Its message appears in the conditions and events of the autoscaler.
func refuse(w http.ResponseWriter, code int, reason metav1.StatusReason, err error) {
	respond(w, code, metav1.Status{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: metav1.StatusFailure, Code: int32(code), Reason: reason, Message: err.Error(),
	})
}

func respond(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body) // an error means that the client has gone
}
