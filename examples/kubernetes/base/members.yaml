# Three members, each with a volume of its own and on a node of its own where there are enough.

# Where programs find muster: muster.NAMESPACE.svc, port 2379. Members that are not ready get no requests.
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
# Where members find each other, also before they are ready: muster-0.muster-members.NAMESPACE.svc and so on.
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
# A drained node never costs the majority. The number does not follow the replicas, because scaling down removes no voter.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: muster
  labels: { app: muster }
spec:
  minAvailable: 2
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
  # A new pod has a new address, and DNS may serve the old one for 30 s. Only one member at a time may be hard to find.
  minReadySeconds: 30
  selector:
    matchLabels: { app: muster }
  template:
    metadata:
      labels: { app: muster }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The shutdown delay, and up to 5 s to transfer leadership and finish requests.
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: muster }
      containers:
        - name: muster
          image: muster
          # With MUSTER_INITIAL_CLUSTER_STATE=existing in it, members that all lost their volumes found no empty cluster.
          envFrom:
            - configMapRef: { name: muster-founded, optional: true }
          env:
            - name: MUSTER_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # Without the namespace, a member's name would lead each client to the cluster in its own.
            - { name: DOMAIN, value: "muster-members.$(NAMESPACE).svc" }
            - { name: MUSTER_ADVERTISE_CLIENT_URLS, value: "http://$(MUSTER_NAME).$(DOMAIN):2379" }
            - { name: MUSTER_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(MUSTER_NAME).$(DOMAIN):2380" }
            - { name: MUSTER_UPDATE_PEER_URLS, value: "true" }
            - name: MUSTER_INITIAL_CLUSTER
              value: muster-0=http://muster-0.$(DOMAIN):2380,muster-1=http://muster-1.$(DOMAIN):2380,muster-2=http://muster-2.$(DOMAIN):2380
            - { name: MUSTER_DATA_DIR, value: /data/muster }
            # A member whose volume was lost or damaged waits for the others, and gets everything from them.
            - { name: MUSTER_DAMAGED_DATA, value: rejoin }
            # A stopping member serves until no node routes to it any more, and has its clients close their connections.
            - { name: MUSTER_SHUTDOWN_DELAY, value: 5s }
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
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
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
