# Migrates the schema to the version of this image. Run it before deploying the server of that version. A Job cannot be
# changed, so delete the previous Job first. It has no deadline, because an index build waits for a running backup.
apiVersion: batch/v1
kind: Job
metadata:
  name: payonce-migrate
spec:
  backoffLimit: 3
  template:
    metadata:
      labels: {app: payonce-migrate}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: migrate
          image: payonce              # replace with your registry's image and version
          args: [migrate]
          env:
            - {name: PAYONCE_DATABASE_URL_FILE, value: /etc/payonce/database/url}
          resources:
            requests: {cpu: 50m, memory: 32Mi}
            limits: {memory: 128Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: database, mountPath: /etc/payonce/database, readOnly: true}
      volumes:
        - name: database
          secret: {secretName: payonce-owner, defaultMode: 0440}
