# A CronJob, which is single by default, and a migration.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: invoices
  annotations: {pentad.dev/inject: "true"}
spec:
  schedule: 0 3 * * *
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers: [{name: invoices, image: "orders:1", command: [/send-invoices]}]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  annotations: {pentad.dev/inject: "true", pentad.dev/run: single}
spec:
  template:
    spec:
      restartPolicy: OnFailure
      securityContext: {runAsUser: 0}
      containers: [{name: migrate, image: "orders:1", command: [/migrate]}]
