# Runs `payonce console` for an installation that has only the guard: its pages, its metrics and the purge.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: payonce-console
spec:
  replicas: 1                         # no payment depends on the console
  selector:
    matchLabels: {app: payonce-console}
  template:
    metadata:
      labels: {app: payonce-console}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 75
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: console
          image: payonce              # replace with your registry's image and version
          args:
            - console
            - --listen=0.0.0.0:8090
            - --probe-listen=0.0.0.0:9465
          env:
            - {name: PAYONCE_DATABASE_URL_FILE, value: /etc/payonce/owner-url.txt}
            - {name: PAYONCE_CONSOLE_PASSWORD_FILE, value: /etc/payonce/console-password.txt}
          ports:
            - {name: http, containerPort: 8090}
            - {name: metrics, containerPort: 9465}
          readinessProbe:
            httpGet: {path: /healthz, port: http}   # the alerts need /metrics most while the database is down
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 3
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 512Mi}   # an export holds up to 100,000 keys
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /etc/payonce, readOnly: true}
      volumes:
        # kubectl create secret generic payonce-console --from-file=owner-url.txt --from-file=console-password.txt
        - name: secrets
          secret: {secretName: payonce-console, defaultMode: 0440}
---
# Publish it over HTTPS.
apiVersion: v1
kind: Service
metadata:
  name: payonce-console
spec:
  selector: {app: payonce-console}
  ports:
    - {name: http, port: 80, targetPort: http}
