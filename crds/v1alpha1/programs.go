package v1alpha1

// LabelUnusedStore is on an instance whose program has never connected to the local address of the Store in the label's value.
const LabelUnusedStore = "pentad.dev/unused-store"

// LabelNotServing is on an instance whose program waits for its turn, is starting, has exited, or can't reach its store. The
// value says which. Such an instance may be ready, because it holds requests.
const LabelNotServing = "pentad.dev/not-serving"

// GatewayAnnotation with the value "true" says that a Cluster runs a gateway for users. Its absence then counts as a possible outage.
const GatewayAnnotation = "pentad.dev/gateway"
