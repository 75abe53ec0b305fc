---
apiVersion: batch/v1
kind: CronJob
metadata:
  annotations:
    pentad.dev/copy-of: invoices
    pentad.dev/inject: "true"
  labels:
    pentad.dev/unit: rz01
  name: invoices-rz01
spec:
  jobTemplate:
    spec:
      template:
        metadata:
          labels:
            pentad.dev/unit: rz01
        spec:
          containers:
          - command:
            - /.pentad/bin/pentad
            - pod
            - run
            - --settings
            - '{"cluster":"hz-a-k8s","region":"hangzhou","cell":"rz01.hz-a","service":"invoices","stores":[{"name":"orders-rz01","port":15432}],"program":{"when":"single","lease":"cronjob.invoices","ends":"scheduled"}}'
            - --
            - /send-invoices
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
            image: orders:1
            name: invoices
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
            - '{"cluster":"hz-a-k8s","region":"hangzhou","cell":"rz01.hz-a","service":"invoices","stores":[{"name":"orders-rz01","port":15432}],"program":{"when":"single","lease":""}}'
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
          restartPolicy: Never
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
  schedule: 0 3 * * *
---
apiVersion: batch/v1
kind: Job
metadata:
  annotations:
    pentad.dev/copy-of: migrate
    pentad.dev/inject: "true"
    pentad.dev/run: single
  labels:
    pentad.dev/unit: rz01
  name: migrate-rz01
spec:
  template:
    metadata:
      labels:
        pentad.dev/unit: rz01
    spec:
      containers:
      - command:
        - /.pentad/bin/pentad
        - pod
        - run
        - --settings
        - '{"cluster":"hz-a-k8s","region":"hangzhou","cell":"rz01.hz-a","service":"migrate","stores":[{"name":"orders-rz01","port":15432}],"program":{"when":"single","lease":"job.migrate","ends":"once"}}'
        - --
        - /migrate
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
        image: orders:1
        name: migrate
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
        - '{"cluster":"hz-a-k8s","region":"hangzhou","cell":"rz01.hz-a","service":"migrate","stores":[{"name":"orders-rz01","port":15432}],"program":{"when":"single","lease":""}}'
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
      restartPolicy: OnFailure
      securityContext:
        runAsUser: 0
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
