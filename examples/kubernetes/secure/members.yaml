# Each member takes its options and certificates from the Secret with its name.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: muster
spec:
  template:
    spec:
      # A pod of `kubectl scale` is no member. It waits here instead of crashing.
      initContainers:
        - name: wait-for-folder
          image: muster
          command:
            - sh
            - -c
            - |
              trap exit TERM
              test -e /etc/musterd/$HOSTNAME/musterd.yaml || echo "$HOSTNAME is not a member. Add it with muster init --add, or scale down"
              until test -e /etc/musterd/$HOSTNAME/musterd.yaml; do sleep 1; done
          resources:
            limits: { memory: 64Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # All pods share this template. A mount of one folder by `subPath` would never get renewed certificates.
          volumeMounts: &folders
            - { name: muster-0, mountPath: /etc/musterd/muster-0, readOnly: true }
            - { name: muster-1, mountPath: /etc/musterd/muster-1, readOnly: true }
            - { name: muster-2, mountPath: /etc/musterd/muster-2, readOnly: true }
            - { name: muster-3, mountPath: /etc/musterd/muster-3, readOnly: true }
            - { name: muster-4, mountPath: /etc/musterd/muster-4, readOnly: true }
      containers:
        - name: muster
          envFrom: null
          env:
            - $patch: replace
            - name: MUSTER_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: MUSTER_CONFIG_FILE, value: "/etc/musterd/$(MUSTER_NAME)" }
            - { name: MUSTER_DATA_DIR, value: /data/muster }
            - { name: MUSTER_DAMAGED_DATA, value: rejoin }
            - { name: MUSTER_SHUTDOWN_DELAY, value: 5s }
          livenessProbe: { httpGet: { scheme: HTTPS } }
          startupProbe: { httpGet: { scheme: HTTPS } }
          readinessProbe: { httpGet: { scheme: HTTPS } }
          volumeMounts: *folders
      # Five are listed from the start, so that growing restarts no pod. 288 is mode 0440.
      volumes:
        - { name: muster-0, secret: { secretName: muster-0, defaultMode: 288, optional: true } }
        - { name: muster-1, secret: { secretName: muster-1, defaultMode: 288, optional: true } }
        - { name: muster-2, secret: { secretName: muster-2, defaultMode: 288, optional: true } }
        - { name: muster-3, secret: { secretName: muster-3, defaultMode: 288, optional: true } }
        - { name: muster-4, secret: { secretName: muster-4, defaultMode: 288, optional: true } }
