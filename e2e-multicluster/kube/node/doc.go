// Package node takes the place of scheduler and kubelet in a test's cluster. It registers one Node, binds every pod to it, and
// runs the containers' commands as processes of this machine, each pod in a network namespace with the pod's address.
//
// A container has the file system of its image, or that of this machine if no such image was loaded. In both cases it gets a
// writable layer that ends with it. These parts of a pod's specification count: command, arguments, environment, working
// directory, user, groups, a read-only root, init containers, probes, restart policy, preStop, the grace period, and volumes
// (emptyDir, configMap, secret, downwardAPI, projected, persistentVolumeClaim). Containers are not confined otherwise: they
// see the machine's processes, and limits of memory or processor have no effect. Network policies are not enforced.
//
// A pod whose node selector doesn't match stays unschedulable. The pull of an image fails if its registry's name ends in ".invalid".
package node
