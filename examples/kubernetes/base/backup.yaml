# A snapshot of everything each hour, of which two days are kept. If the cluster loses its data, the last snapshot before that stays for
# good, as *.former.snap.

# Only the pod below ever mounts it, so it need not be shared between nodes.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: muster-backups
  labels: { app: muster-backup }
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 5Gi }
---
# Not a CronJob: its pod keeps running, so that `kubectl exec` can fetch a snapshot at any time.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: muster-backup
  labels: { app: muster-backup }
spec:
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: muster-backup }
  template:
    metadata:
      labels: { app: muster-backup }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: backup
          image: muster
          command: [muster, snapshot, save, /backups/muster, --every, 1h, --keep, "48"]
          env:
            - { name: MUSTER_ENDPOINTS, value: "http://muster:2379" }
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            # As the members have it: a save rebuilds their state in memory to check it.
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: backups, mountPath: /backups }
      volumes:
        - name: backups
          persistentVolumeClaim: { claimName: muster-backups }
