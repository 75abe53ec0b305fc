---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    pentad.dev/container: git
    pentad.dev/copy-of: git
    pentad.dev/inject: "true"
    pentad.dev/run: single
  labels:
    pentad.dev/unit: rz01
  name: git-rz01
  namespace: default
spec:
  replicas: 2
  selector:
    matchLabels:
      app: git
      pentad.dev/unit: rz01
  template:
    metadata:
      labels:
        app: git
        pentad.dev/unit: rz01
        pentad.dev/wrapped: "true"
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
        image: logs:1
        lifecycle:
          preStop:
            httpGet:
              path: /drain
              port: 15502
        name: logs
      - args:
        - web
        command:
        - /.pentad/bin/pentad
        - pod
        - run
        - --settings
        - '{"cluster":"hz-a-k8s","region":"hangzhou","cell":"rz01.hz-a","service":"git","stores":[{"name":"orders-rz01","port":15432}],"port":3000,"health":{"httpGet":{"path":"/healthz","port":3000}},"program":{"when":"single","lease":"deployment.git","stopSeconds":8,"startup":{"tcpSocket":{"port":3000},"failureThreshold":30},"readiness":{"httpGet":{"path":"/healthz","port":3000},"periodSeconds":5},"liveness":{"exec":{"command":["sh","-c","test
          -e \u0024(HOME)/alive"]}}}}'
        - --
        - git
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
        - name: PENTAD_STORE
          value: 127.0.0.1:15432
        - name: PENTAD_STORE_ORDERS_RZ01
          value: 127.0.0.1:15432
        - name: PENTAD_UNIT
          value: rz01
        - name: PENTAD_CELL
          value: rz01.hz-a
        image: git:1
        lifecycle:
          preStop:
            httpGet:
              path: /drain
              port: 15502
        livenessProbe:
          httpGet:
            path: /livez
            port: 15502
        name: git
        ports:
        - containerPort: 3000
        - containerPort: 15500
          name: web
          protocol: TCP
        readinessProbe:
          httpGet:
            path: /readyz
            port: 15502
          periodSeconds: 5
        resources:
          limits:
            memory: 1152Mi
        volumeMounts:
        - mountPath: /.pentad/identity
          name: pentad-identity
          readOnly: true
        - mountPath: /.pentad/data
          name: pentad-data
        - mountPath: /.pentad/bin
          name: pentad-bin
          readOnly: true
      initContainers:
      - command:
        - pentad
        - pod
        - sidecar
        - --settings
        - '{"cluster":"hz-a-k8s","region":"hangzhou","cell":"rz01.hz-a","service":"git","stores":[{"name":"orders-rz01","port":15432}],"port":3000,"health":{"httpGet":{"path":"/healthz","port":3000}},"program":{"when":"single","lease":""}}'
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
        - mountPath: /.pentad/bin
          name: pentad-bin
      terminationGracePeriodSeconds: 18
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
      - emptyDir: {}
        name: pentad-bin
---
apiVersion: v1
kind: Service
metadata:
  name: git
spec:
  ports:
  - port: 80
    targetPort: web
  selector:
    app: git
