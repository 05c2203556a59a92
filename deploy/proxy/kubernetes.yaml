apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      terminationGracePeriodSeconds: 75
      containers:
        - name: shop                # your service, on 127.0.0.1 only
          image: shop
          env:
            - {name: LISTEN, value: "127.0.0.1:9000"}
          lifecycle:                # Kubernetes 1.30 or later: stop only after the guard has drained
            preStop: {sleep: {seconds: 15}}
        - name: guard
          image: payonce
          args:
            - proxy
            - --upstream=http://127.0.0.1:9000
            - --listen=0.0.0.0:8080
            - --probe-listen=0.0.0.0:8081
            - --routes=/etc/payonce/routes.yaml
            - --drain-delay=10s     # time for Kubernetes to stop routing requests to this pod
          env:
            - name: PAYONCE_DATABASE_URL
              valueFrom:
                secretKeyRef: {name: payonce, key: database-url}
          ports:
            - {name: http, containerPort: 8080}
          readinessProbe:           # not /readyz, because unguarded requests work without the database
            httpGet: {path: /healthz, port: 8081}
          livenessProbe:
            httpGet: {path: /healthz, port: 8081}
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: routes, mountPath: /etc/payonce, readOnly: true}
      volumes:
        - name: routes
          configMap: {name: payonce-routes}
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: {app: shop}
  ports:
    - {port: 80, targetPort: http}
