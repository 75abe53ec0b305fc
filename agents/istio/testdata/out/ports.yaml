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
      http: 8080
    weight: 100
  hosts:
  - orders.shop.svc.clusterset.local
  location: MESH_EXTERNAL
  ports:
  - name: http
    number: 80
    protocol: HTTP
  resolution: STATIC
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  annotations:
    pentad.dev/clusters: a1-k8s,b1-vm
    pentad.dev/managed-by: agent.pentad.dev
  name: pentad-orders.admin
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
  - address: 10.2.0.1
    labels:
      pentad.dev/cluster: b1-vm
    locality: b/b1
    ports:
      admin: 9000
    weight: 100
  hosts:
  - orders.shop.svc.clusterset.local
  location: MESH_EXTERNAL
  ports:
  - name: admin
    number: 9000
    protocol: TCP
  resolution: STATIC
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  annotations:
    pentad.dev/clusters: a1-k8s,b1-vm
    pentad.dev/managed-by: agent.pentad.dev
  name: pentad-orders.debug
  namespace: shop
  ownerReferences:
  - apiVersion: v1
    kind: Namespace
    name: pentad-system
    uid: home
spec:
  addresses:
  - 240.241.80.148
  hosts:
  - orders.shop.svc.clusterset.local
  location: MESH_EXTERNAL
  ports:
  - name: debug
    number: 6060
    protocol: TCP
  resolution: STATIC
