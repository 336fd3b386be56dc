# Three members, each with a volume of its own and on a node of its own where there are enough: kubectl apply --filename muster.yaml

# Where programs find muster: http://muster:2379. Members that are not ready get no requests.
apiVersion: v1
kind: Service
metadata:
  name: muster
  labels: { app: muster }
spec:
  selector: { app: muster }
  ports:
    - { name: client, port: 2379 }
---
# Where members find each other, also before they are ready: http://muster-0.muster-members:2380 and so on.
apiVersion: v1
kind: Service
metadata:
  name: muster-members
  labels: { app: muster }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: muster }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
---
# Nodes are drained one after the other, so that two members always run.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: muster
  labels: { app: muster }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: muster }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: muster
  labels: { app: muster }
spec:
  replicas: 3
  serviceName: muster-members
  # All at once: the first members are ready when a majority of them runs.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: muster }
  template:
    metadata:
      labels: { app: muster }
    spec:
      automountServiceAccountToken: false
      # A member hands over its lead and answers what it was asked before it ends.
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: muster }
      containers:
        - name: muster
          # As you named it in your registry: docs/containers.md.
          image: muster:1.3.0
          env:
            - name: MUSTER_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: MUSTER_DATA_DIR, value: /data/muster }
            - { name: MUSTER_ADVERTISE_CLIENT_URLS, value: "http://$(MUSTER_NAME).muster-members:2379" }
            - { name: MUSTER_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(MUSTER_NAME).muster-members:2380" }
            - name: MUSTER_INITIAL_CLUSTER
              value: >-
                muster-0=http://muster-0.muster-members:2380,muster-1=http://muster-1.muster-members:2380,muster-2=http://muster-2.muster-members:2380
            - { name: MUSTER_INITIAL_CLUSTER_TOKEN, value: muster-kubernetes }
            # A member whose volume was lost or damaged gets everything from the others.
            - { name: MUSTER_DAMAGED_DATA, value: rejoin }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
          # Its process answers. Whether there is a leader does not count: a restart would not bring one.
          livenessProbe:
            httpGet: { path: /version, port: client }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # Large data take a while to be read.
          startupProbe:
            httpGet: { path: /version, port: client }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          readinessProbe:
            httpGet: { path: /health, port: client }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            # None for CPU: a throttled member misses its heartbeats.
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 2Gi }
