# An encrypted three-member cluster of nekton agent, with a quorum of two. Build the image from deploy/Dockerfile, push it to your
# registry or load it into the cluster, and set image below. Then:
#
#   kubectl create secret generic nekton --from-literal=keys="$(openssl rand -base64 32)"
#   kubectl apply -f deploy/kubernetes.yaml
#   kubectl exec nekton-0 -- /nekton doctor -keys /etc/nekton/keys localhost:7946
#
# To run your own application, replace image and args. Set Config.Join to "nekton", Config.Voters to the names below, and Config.Keys
# with nekton.ParseKeys. Package status serves /live and /ready, and package metrics provides the collector for /metrics.
#
# To grow the cluster, raise replicas and leave -voters alone: not every member has to vote. To add voters too, wait until the new pods
# run, then add ONE name to -voters and let that rollout finish before you add the next. Each such rollout interrupts quorum and leases
# briefly; an application avoids that with Node.ChangeVoters. Never change two or more names in one rollout: the old and the new
# list can then each form a quorum. Both sides stop while they see each other, but during a network partition both would carry on.

# A headless service: its DNS name resolves to the addresses of all members.
apiVersion: v1
kind: Service
metadata:
  name: nekton
  labels: {app: nekton}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # pods must find each other before they are ready
  selector: {app: nekton}
  ports:
    - {name: http, port: 8080}
---
apiVersion: apps/v1
kind: StatefulSet # voters need stable names
metadata:
  name: nekton
spec:
  serviceName: nekton
  replicas: 3
  podManagementPolicy: Parallel # the start order does not matter
  minReadySeconds: 15 # a restarted voter grants no new lease for 10 s. With Parallel, Kubernetes before 1.34 does not wait
  selector:
    matchLabels: {app: nekton}
  template:
    metadata:
      labels: {app: nekton}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
      topologySpreadConstraints: # one host failure should not cost quorum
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
          ports: # firewalls and NetworkPolicies must allow both TCP and UDP between members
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
# Node drains evict one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nekton
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: nekton}
