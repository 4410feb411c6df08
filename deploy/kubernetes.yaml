# Three members in Kubernetes, encrypted, two of which are the majority. They run nekton agent, from the image of deploy/Dockerfile.
#
#   kubectl create secret generic nekton --from-literal=keys="$(openssl rand -base64 32)"
#   kubectl apply -f deploy/kubernetes.yaml
#   kubectl exec nekton-0 -- /nekton doctor -keys /etc/nekton/keys localhost:7946
#
# For a program of your own, replace image and args. It needs Config.Join "nekton", the Voters below, and the keys by nekton.ParseKeys.
# Package status answers /live and /ready, and package metrics /metrics.
#
# To grow the cluster, raise replicas and leave -voters alone: not every member has to vote. To add voters too, wait until the new pods
# run, then add ONE name to -voters and let that rollout finish before you add the next. Each such rollout interrupts quorum and leases
# briefly; a program of your own avoids that with Node.ChangeVoters. Never change two or more names in one rollout: the old and the new
# list can then each form a quorum. Both sides stop while they see each other, but during a network partition both would carry on.

# This name stands for the addresses of all members.
apiVersion: v1
kind: Service
metadata:
  name: nekton
  labels: {app: nekton}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # they have to find each other before they are ready
  selector: {app: nekton}
  ports:
    - {name: http, port: 8080}
---
apiVersion: apps/v1
kind: StatefulSet # its pods keep their names, which voters need
metadata:
  name: nekton
spec:
  serviceName: nekton
  replicas: 3
  podManagementPolicy: Parallel # it does not matter which starts first
  minReadySeconds: 15 # an update waits so long after each pod, because voters that have just started lend no lease
  selector:
    matchLabels: {app: nekton}
  template:
    metadata:
      labels: {app: nekton}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
      topologySpreadConstraints: # a host that fails should not take the majority with it
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: nekton}
      containers:
        - name: nekton
          image: nekton
          imagePullPolicy: IfNotPresent
          args:
            - agent
            - -join=nekton
            - -voters=nekton-0,nekton-1,nekton-2
            - -keys=/etc/nekton/keys
            - -metrics=:8080
          ports: # a firewall or a NetworkPolicy has to let members reach each other by both protocols
            - {name: nekton-tcp, containerPort: 7946, protocol: TCP}
            - {name: nekton-udp, containerPort: 7946, protocol: UDP}
            - {name: http, containerPort: 8080, protocol: TCP}
          livenessProbe:
            httpGet: {path: /live, port: http}
          readinessProbe:
            httpGet: {path: /ready, port: http}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: keys, mountPath: /etc/nekton, readOnly: true}
      volumes:
        - name: keys
          secret: {secretName: nekton, defaultMode: 0440}
---
# Whoever empties hosts for maintenance ends one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nekton
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: nekton}
