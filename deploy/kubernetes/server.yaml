# Runs the server with the settings of docs/going-live.md, and Alipay as its provider.
# docs/deploy.md creates the secrets.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: payonce
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app: payonce}
  template:
    metadata:
      labels: {app: payonce}
    spec:
      automountServiceAccountToken: false
      # This must exceed the sum of --drain-delay, --stop-within, and the 12 s that interrupted requests need to
      # finish.
      terminationGracePeriodSeconds: 75
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: payonce}
      containers:
        - name: server
          image: payonce              # replace with your registry's image and version
          args:
            - serve
            - --listen=0.0.0.0:8080
            - --probe-listen=0.0.0.0:9464
            - --drain-delay=10s       # time for Kubernetes to stop routing requests to this pod
            - --stop-within=45s
          env:
            - {name: PAYONCE_DATABASE_URL_FILE, value: /etc/payonce/database/url}
            - {name: PAYONCE_OUTBOX_URL, value: "https://shop.example/webhook"}
            - {name: PAYONCE_OUTBOX_SECRET_FILE, value: /etc/payonce/webhook/secret}
            # A new database needs the prefix that you chose in the checklist. Later servers use the stored one.
            - {name: PAYONCE_NUMBER_PREFIX, value: ""}
            - {name: PAYONCE_ALIPAY_APP_ID, value: "2021000000000001"}
            - {name: PAYONCE_ALIPAY_PRIVATE_KEY_FILE, value: /etc/payonce/alipay/private-key.pem}
            - {name: PAYONCE_ALIPAY_PUBLIC_KEY_FILE, value: /etc/payonce/alipay/alipay-public-key.pem}
            - {name: PAYONCE_ALIPAY_LINK_LIFETIME, value: 30m}
            - {name: PAYONCE_ALIPAY_NOTIFY_URL, value: "https://pay.example/webhooks/alipay"}
          ports:
            - {name: http, containerPort: 8080}
            - {name: metrics, containerPort: 9464}
          # A server listens only once it has reached the database, which may be failing over or waking up.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          # While the database is unavailable, the servers are not ready, but they are not restarted.
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 3
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 256Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: database, mountPath: /etc/payonce/database, readOnly: true}
            - {name: webhook, mountPath: /etc/payonce/webhook, readOnly: true}
            - {name: alipay, mountPath: /etc/payonce/alipay, readOnly: true}
      volumes:
        - name: database
          secret: {secretName: payonce-server, defaultMode: 0440}
        - name: webhook
          secret: {secretName: payonce-webhook, defaultMode: 0440}
        - name: alipay
          secret: {secretName: payonce-alipay, defaultMode: 0440}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: payonce
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: payonce}
---
apiVersion: v1
kind: Service
metadata:
  name: payonce
spec:
  selector: {app: payonce}
  ports:
    - {name: http, port: 80, targetPort: http}
