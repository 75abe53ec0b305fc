# The clusters of KubeFed join Pentad with these commands. Read them first, then run them with the kubeconfig of the estate:
#   KUBECONFIG=PENTAD sh FILE

# cluster2, at https://10.2.0.1:443, region shanghai
pentad cluster join cluster2 --center sh-b --export shop |
  kubectl --kubeconfig /home/admin/host.yaml --context 'admin@b o'\''clock' apply -f -

# hz-a, Kubernetes v1.30.4, at https://10.1.0.1:6443, region hangzhou, zone hz-a
# The Center hz-a is a guess from the name of the zone. --center-of hz-a=CENTER sets another one.
pentad cluster join hz-a --center hz-a --export pay,shop |
  kubectl --kubeconfig /home/admin/host.yaml --context hz-a apply -f -

# old.example, at https://old.example:443
# KubeFed places no Services there, so the cluster exports only those with a ServiceExport.
# Before you run this command:
# - Pentad can't use the name "old.example": must not contain dots. Choose another one
# - KubeFed hasn't checked yet whether it is ready
# - its center isn't known: give it with --center-of old.example=CENTER
# - /home/admin/host.yaml has no context for it: write a kubeconfig of the cluster in place of MEMBER
# pentad cluster join old.example --center CENTER |
#   kubectl --kubeconfig MEMBER apply -f -

# sh-a, at https://10.3.0.1:6443, region shanghai, zone sh-a and sh-b
# KubeFed places no Services there, so the cluster exports only those with a ServiceExport.
# Before you run this command:
# - KubeFed says that it isn't ready: cluster is not reachable: dial tcp 10.3.0.1:6443:   i/o timeout
# - its center isn't known: give it with --center-of sh-a=CENTER
# - /home/admin/host.yaml has no context for it: write a kubeconfig of the cluster in place of MEMBER
# pentad cluster join sh-a --center CENTER |
#   kubectl --kubeconfig MEMBER apply -f -

# sz-a, at https://inner.example:6443, zone sz-a
# The Center sz-a is a guess from the name of the zone. --center-of sz-a=CENTER sets another one.
# KubeFed places no Services there, so the cluster exports only those with a ServiceExport.
pentad cluster join sz-a --center sz-a |
  kubectl --kubeconfig /home/admin/host.yaml --context sz-a apply -f -

# KubeFed still manages these objects. "pentad kubefed convert" turns them into Applications; for that, add --deploy to each join above.
#
#   KIND                         OBJECTS  WITH OVERRIDES  WHAT TO DO
#   FederatedDeployment          1        1               convert them
#   FederatedJob                 0        0               none can be read, because the API server doesn't serve this type: look at its FederatedTypeConfig
#   FederatedNamespace           2        0               convert them, and delete them after their content
#   FederatedSecret              1        1               let each cluster read the values from a store of secrets. KubeFed doesn't propagate changes of this type at present, so clusters may differ
#   FederatedService             3        0               convert them. Callers in other clusters reach those of exported namespaces through Pentad
#   ReplicaSchedulingPreference  1        0               convert them. Each becomes spec.division of an Application
#
# When you delete a federated object, KubeFed deletes its copies in the clusters too, unless the object has an annotation.
# Delete a FederatedNamespace only when no other federated object is left in its namespace: otherwise KubeFed deletes their copies, despite the annotation.
# This command annotates all federated objects. Run it before you delete any:
#   kubectl --kubeconfig /home/admin/host.yaml annotate federateddeployments.types.kubefed.io,federatednamespaces.types.kubefed.io,federatedsecrets.types.kubefed.io,federatedservices.types.kubefed.io --all --all-namespaces kubefed.io/orphan=true
