# The base with TLS and logins. ../apply adds the Secrets, the namespace and the number of members, from the folders of `muster init`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
patches:
  - path: members.yaml
  - path: backup.yaml
replacements:
  - source: { kind: StatefulSet, fieldPath: "spec.template.spec.containers.[name=muster].image" }
    targets:
      - select: { kind: StatefulSet }
        fieldPaths: ["spec.template.spec.initContainers.[name=wait-for-folder].image"]
