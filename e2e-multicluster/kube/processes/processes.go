// Package processes runs Kubernetes clusters as processes of this machine, without containers: etcd, kube-apiserver, kube-proxy,
// CoreDNS and the controllers that workloads and services need, with package node in the place of scheduler and kubelet.
// `make e2e-deps` installs them.
//
// Everything is in network namespaces that end with the test's process, so tests beside each other may use the same addresses. It
// needs Linux and root.
package processes
