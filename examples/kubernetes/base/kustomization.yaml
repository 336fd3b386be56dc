# Three members without TLS or logins, and their backups. It works in any namespace.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - members.yaml
  - backup.yaml
images:
  - name: muster
    newName: registry.example.com/muster
    newTag: 2.0.0
