# Backups log in with their own token. The pod starts once that exists.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: muster-backup
spec:
  template:
    spec:
      containers:
        - name: backup
          env:
            - $patch: replace
            - { name: MUSTER_CONNECTION, value: /etc/muster/backup.json }
          volumeMounts:
            - { name: connection, mountPath: /etc/muster, readOnly: true }
      volumes:
        # 288 is mode 0440.
        - { name: connection, secret: { secretName: muster-backup, defaultMode: 288 } }
