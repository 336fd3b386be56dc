# An application under `muster run`, which its image has as entrypoint. It gets /config/web as variables, and is listed while it answers.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  # Kubernetes does not know when a copy is listed. This gives a new one time before an old one stops.
  minReadySeconds: 5
  selector:
    matchLabels: { app: web }
  template:
    metadata:
      labels: { app: web }
    spec:
      automountServiceAccountToken: false
      # Time to deregister, to linger and to finish the last requests.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: web
          image: registry.example.com/web:1
          env:
            - { name: MUSTER_CONNECTION, value: /etc/muster/web.json }
          # No liveness probe: `muster run` stops the program for a moment when its settings change.
          readinessProbe:
            httpGet: { path: /, port: 8080 }
            periodSeconds: 2
          # Without a request for CPU, a busy node starves the health check.
          resources:
            requests: { cpu: 100m, memory: 128Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: connection, mountPath: /etc/muster, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        # 288 is mode 0440.
        - { name: connection, secret: { secretName: web-muster, defaultMode: 288 } }
        - { name: tmp, emptyDir: {} }
