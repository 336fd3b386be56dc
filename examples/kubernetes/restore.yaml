# A patch for the StatefulSet: before a member starts, its empty volume is filled from the newest snapshot. README.md has the steps.
# Take it out again when the members run: a volume that is lost later has to be filled by the other members.
#
# If the cluster has come back empty and was saved since, the newest snapshot is empty too. Write *.former.snap for *.snap below then.

spec:
  template:
    spec:
      initContainers:
        - name: restore
          image: muster:1.3.0
          command:
            [sh, -ec, 'test -e /data/muster/db || muster snapshot restore "$(ls /backups/muster/*.snap | tail -n 1)"']
          # As the member has them.
          env:
            - name: MUSTER_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: MUSTER_DATA_DIR, value: /data/muster }
            - { name: MUSTER_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(MUSTER_NAME).muster-members:2380" }
            - name: MUSTER_INITIAL_CLUSTER
              value: >-
                muster-0=http://muster-0.muster-members:2380,muster-1=http://muster-1.muster-members:2380,muster-2=http://muster-2.muster-members:2380
            - { name: MUSTER_INITIAL_CLUSTER_TOKEN, value: muster-kubernetes }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: backups, mountPath: /backups, readOnly: true }
      volumes:
        - name: backups
          persistentVolumeClaim: { claimName: muster-backups }
