---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    pentad.dev/copy-of: orders
    pentad.dev/inject: "true"
  labels:
    pentad.dev/unit: rz01
  name: orders-rz01
  namespace: shop
spec:
  selector:
    matchLabels:
      app: orders
      pentad.dev/unit: rz01
  template:
    metadata:
      labels:
        app: orders
        pentad.dev/unit: rz01
    spec:
      containers:
      - env:
        - name: PENTAD_STORE
          value: 127.0.0.1:15432
        - name: PENTAD_STORE_ORDERS_RZ01
          value: 127.0.0.1:15432
        - name: PENTAD_UNIT
          value: rz01
        - name: PENTAD_CELL
          value: rz01.hz-a
        image: orders:1
        lifecycle:
          preStop:
            httpGet:
              path: /drain
              port: 15501
        livenessProbe:
          tcpSocket:
            port: 8080
        name: orders
        ports:
        - containerPort: 8080
        - containerPort: 15500
          name: http
          protocol: TCP
        readinessProbe:
          httpGet:
            path: /healthz
            port: 8080
      initContainers:
      - command:
        - pentad
        - pod
        - sidecar
        - --settings
        - '{"cluster":"hz-a-k8s","region":"hangzhou","cell":"rz01.hz-a","service":"orders","stores":[{"name":"orders-rz01","port":15432}],"port":8080,"health":{"httpGet":{"path":"/healthz","port":8080}}}'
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
      - args:
        - migrate
        - $(PENTAD_STORE)
        env:
        - name: PENTAD_STORE
          value: 127.0.0.1:15432
        - name: PENTAD_STORE_ORDERS_RZ01
          value: 127.0.0.1:15432
        - name: PENTAD_UNIT
          value: rz01
        - name: PENTAD_CELL
          value: rz01.hz-a
        image: orders:1
        name: migrate
      terminationGracePeriodSeconds: 40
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
---
apiVersion: v1
kind: Service
metadata:
  name: orders
  namespace: shop
spec:
  ports:
  - name: http
    port: 80
    targetPort: http
  selector:
    app: orders
