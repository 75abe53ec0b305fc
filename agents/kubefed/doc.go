// Package kubefed reads the objects of KubeFed (sigs.k8s.io/kubefed) in its host cluster, and plans how the clusters there join an
// estate.
//
// [Access.Read] calls the API server, and changes nothing. [NewPlan] is pure: it finds the namespaces to export, the Center and the
// kubeconfig context of each cluster, and lists the federated objects, which joining doesn't take over.
//
// The package has small types of its own for KubeFed's objects. They leave out templates and the values of overrides, so no value of a
// federated Secret gets into a plan. Only [Access.Objects] returns whole objects, for their conversion to Applications.
package kubefed
