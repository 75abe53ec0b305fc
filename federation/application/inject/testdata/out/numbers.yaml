---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  annotations:
    pentad.dev/copy-of: carts
  labels:
    pentad.dev/unit: rz01
  name: carts-rz01
  namespace: default
spec:
  selector:
    matchLabels:
      app: carts
      pentad.dev/unit: rz01
  template:
    metadata:
      annotations:
        pentad.dev/envoy: access
        pentad.dev/inject: "true"
        pentad.dev/port: "7070"
        pentad.dev/sidecar-resources: '{"limits": {"cpu": "1", "memory": "128Mi"}}'
        pentad.dev/store-port: "5432"
      labels:
        app: carts
        pentad.dev/unit: rz01
    spec:
      containers:
      - env:
        - name: PENTAD_STORE
          value: 127.0.0.1:5432
        - name: PENTAD_STORE_ORDERS_RZ01
          value: 127.0.0.1:5432
        - name: PENTAD_UNIT
          value: rz01
        - name: PENTAD_CELL
          value: rz01.hz-a
        image: carts:1
        lifecycle:
          preStop:
            sleep:
              seconds: 4
        name: carts
        ports:
        - containerPort: 7070
        - containerPort: 9090
          name: metrics
        - containerPort: 15500
          name: pentad-guard
          protocol: TCP
        readinessProbe:
          grpc:
            port: 7070
        securityContext:
          runAsNonRoot: true
          runAsUser: 1000
      initContainers:
      - command:
        - pentad
        - pod
        - sidecar
        - --settings
        - '{"cluster":"hz-a-k8s","region":"hangzhou","cell":"rz01.hz-a","service":"carts","stores":[{"name":"orders-rz01","port":5432}],"port":7070,"health":{"grpc":{"port":7070,"service":null}},"envoy":"access"}'
        env:
        - name: PENTAD_POD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: PENTAD_POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: PENTAD_POD_IP
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: status.podIP
        image: pentad:1
        lifecycle:
          preStop:
            httpGet:
              path: /drain
              port: 15501
        name: pentad
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: 15501
          periodSeconds: 1
          timeoutSeconds: 3
        resources:
          limits:
            cpu: "1"
            memory: 128Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          seccompProfile:
            type: RuntimeDefault
        startupProbe:
          failureThreshold: 600
          httpGet:
            path: /startedz
            port: 15501
          periodSeconds: 1
          timeoutSeconds: 3
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /.pentad/identity
          name: pentad-identity
          readOnly: true
        - mountPath: /.pentad/data
          name: pentad-data
        - mountPath: /.pentad/envoy
          name: pentad-envoy
      - command:
        - envoy
        - --config-path
        - /.pentad/envoy/envoy.json
        - --disable-hot-restart
        - --concurrency
        - "2"
        - --log-level
        - warn
        image: envoy:1
        name: pentad-envoy
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          runAsUser: 1000
          seccompProfile:
            type: RuntimeDefault
        startupProbe:
          failureThreshold: 600
          httpGet:
            path: /envoy/readyz
            port: 15501
          periodSeconds: 1
          timeoutSeconds: 3
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /.pentad/envoy
          name: pentad-envoy
          readOnly: true
      terminationGracePeriodSeconds: 15
      volumes:
      - name: pentad-identity
        projected:
          sources:
          - serviceAccountToken:
              audience: pentad/hz-a-k8s
              path: token
          - configMap:
              name: pentad-ca
      - emptyDir:
          medium: Memory
        name: pentad-data
      - emptyDir:
          medium: Memory
        name: pentad-envoy
---
apiVersion: v1
kind: Service
metadata:
  name: carts-headless
spec:
  clusterIP: None
  ports:
  - port: 7070
    targetPort: pentad-guard
  selector:
    app: carts
---
apiVersion: v1
kind: Service
metadata:
  name: carts
spec:
  ports:
  - appProtocol: grpc
    name: grpc
    port: 80
    targetPort: pentad-guard
  - name: metrics
    port: 9090
  selector:
    app: carts
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: carts
spec:
  ingress:
  - ports:
    - port: 7070
    - port: 15500
      protocol: TCP
  - ports:
    - port: 9090
  podSelector:
    matchLabels:
      app: carts
