// Package agents is the agent process of a cluster. It reads the configuration file, and connects the parts of the agent: the
// sources, the writer of the feeds (agents/agent), and the reader of the intent (agents/intent). If the cluster has members of
// stores, the process also carries out the orders for them (agents/orders) and grants them permits (agents/permits). It
// serves the planned load of TrafficShifts (agents/autoscaling), and reports about them (agents/shifts). The agent
// of a Kubernetes cluster has several replicas, one of which is active (Replica). The adapter of a registry is a folder beside these
// packages, and one line in sources.go.
package agents
