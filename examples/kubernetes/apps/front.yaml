# An application whose image has no muster. One sidecar lists it as `front`, and another lets it call `web` at 127.0.0.1:8081.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: front
spec:
  replicas: 2
  # Kubernetes does not know when a copy is listed. This gives a new one time before an old one stops.
  minReadySeconds: 5
  selector:
    matchLabels: { app: front }
  template:
    metadata:
      labels: { app: front }
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        # A native sidecar starts before the application and stops after it, so no call finds it missing.
        - name: ambassador
          restartPolicy: Always
          image: registry.example.com/muster:2.0.0
          command: [muster, ambassador, --http, "web=127.0.0.1:8081", --status-addr, "0.0.0.0:9130"]
          env: &connection
            - { name: MUSTER_CONNECTION, value: /etc/muster/front.json }
          startupProbe:
            tcpSocket: { port: 9130 }
            periodSeconds: 1
            failureThreshold: 60
          # Without a request for CPU, a busy node starves the sidecars, and their checks fail.
          resources: &resources
            requests: { cpu: 50m, memory: 64Mi }
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: &mounts
            - { name: connection, mountPath: /etc/muster, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      containers:
        - name: front
          image: node:26-bookworm-slim
          command:
            - node
            - --eval
            - |
              const server = http.createServer(async (request, response) => {
                if (request.url === '/health') return response.end()
                const answer = await fetch('http://127.0.0.1:8081/')
                response.writeHead(answer.status).end(`front, and ${await answer.text()}`)
              })
              server.listen(8080)
              process.on('SIGTERM', () => server.close())
          readinessProbe:
            httpGet: { path: /health, port: 8080 }
            periodSeconds: 2
          # It goes on serving until its callers have noticed that it is no longer listed.
          lifecycle:
            preStop: { sleep: { seconds: 5 } }
          resources: *resources
          securityContext: *restricted
        # Not a native sidecar: it has to deregister before the application stops.
        - name: register
          image: registry.example.com/muster:2.0.0
          command: [muster, register, front, --port, "8080", --check, /health, --check-interval, 1s]
          env: *connection
          resources: *resources
          securityContext: *restricted
          volumeMounts: *mounts
      volumes:
        # 288 is mode 0440.
        - { name: connection, secret: { secretName: front-muster, defaultMode: 288 } }
        - { name: tmp, emptyDir: {} }
