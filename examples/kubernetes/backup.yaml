# A snapshot of everything each hour, of which two days are kept: kubectl apply --filename backup.yaml
# If the cluster loses its data, the last snapshot before that stays for good, as *.former.snap.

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
apiVersion: batch/v1
kind: CronJob
metadata:
  name: muster-backup
  labels: { app: muster-backup }
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 1800
      template:
        metadata:
          labels: { app: muster-backup }
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            fsGroup: 1000
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: backup
              image: muster:1.3.0
              command: [muster, snapshot, save, /backups/muster, --keep, "48"]
              env:
                - { name: MUSTER_ENDPOINTS, value: "http://muster:2379" }
              resources:
                requests: { cpu: 50m, memory: 64Mi }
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
