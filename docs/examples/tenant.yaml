# The shop team in production: its pipeline edits, and its on-call engineers move traffic.
apiVersion: pentad.dev/v1alpha1
kind: Tenant
metadata:
  name: shop
spec:
  environment: production
  namespaces: [shop]
  services: [orders]
  stores: [orders-rz01]
  clusters: [hz-a-k8s, sh-a-k8s]
  members:
  - {group: "oidc:shop-ci", roles: [editor]}
  - {group: "oidc:shop-oncall", roles: [operator, responder]}
