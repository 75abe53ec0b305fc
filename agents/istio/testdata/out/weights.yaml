---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  annotations:
    pentad.dev/clusters: a1-k8s,b1-vm
    pentad.dev/managed-by: agent.pentad.dev
  name: pentad-orders
  namespace: shop
  ownerReferences:
  - apiVersion: v1
    kind: Namespace
    name: pentad-system
    uid: home
spec:
  addresses:
  - 240.241.80.148
  endpoints:
  - address: 10.1.0.1
    labels:
      pentad.dev/cluster: a1-k8s
    locality: a/a1
    ports:
      grpc: 9000
      http: 8080
    weight: 100
  - address: 10.2.0.1
    labels:
      pentad.dev/cluster: b1-vm
    locality: b/b1
    ports:
      grpc: 9001
      http: 8081
    weight: 50
  - address: 10.2.0.1
    labels:
      pentad.dev/cluster: b1-vm
    locality: b/b1
    ports:
      grpc: 9002
      http: 8082
    weight: 150
  hosts:
  - orders.shop.svc.clusterset.local
  location: MESH_EXTERNAL
  ports:
  - name: http
    number: 80
    protocol: HTTP
  - name: grpc
    number: 9000
    protocol: GRPC
  resolution: STATIC
