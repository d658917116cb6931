# Three nodes with a volume each, TLS, authentication and continuous backups. Clients in the cluster use
# https://lockstep-http:7400 and ca.crt. Enter your bucket in the ConfigMap below, and put its keys
# into the file s3.keys, in the form of ~/.aws/credentials. In the namespace default:
#
#   lockstep cert ca
#   for n in 0 1 2; do lockstep cert node lockstep-$n --out certs --host lockstep-http,lockstep-$n.lockstep.default.svc.cluster.local; done
#   kubectl create secret generic lockstep-certs --from-file certs
#   kubectl create secret generic lockstep-backup --from-file s3.keys
#   kubectl apply -k cmd/packaging/kubernetes
#   kubectl wait pod/lockstep-0 --for 'jsonpath={.status.phase}=Running' --timeout 10m
#   kubectl exec lockstep-0 -- lockstep cluster init --timeout 4m
#   kubectl rollout status statefulset/lockstep
#   kubectl exec lockstep-0 -- lockstep status --token-file /data/recovery.token
#
# cluster init prints the admin token. Keep that and ca.key outside the cluster.
# Add the other names that clients use to --host.
# If all nodes are lost, run cluster init again, and then lockstep cluster restore: see router/docs/backups.md.
apiVersion: v1
kind: Service
metadata: {name: lockstep}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: lockstep}
  publishNotReadyAddresses: true # nodes find each other before they are ready
  ports:
    - {name: http, port: 7400}
    - {name: raft, port: 7500}
---
apiVersion: v1
kind: Service
metadata: {name: lockstep-http}
spec:
  selector: {app.kubernetes.io/name: lockstep}
  ports:
    - {name: http, port: 7400, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: lockstep}
spec:
  maxUnavailable: 1 # two of three are a majority
  selector: {matchLabels: {app.kubernetes.io/name: lockstep}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: lockstep}
spec:
  podSelector: {matchLabels: {app.kubernetes.io/name: lockstep}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app.kubernetes.io/name: lockstep}}}]
    - from: [{podSelector: {matchLabels: {lockstep-client: 'true'}}}]
      ports: [{port: 7400}]
    # Prometheus: adjust its namespace and label. The port also serves data, so both must match.
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
          podSelector: {matchLabels: {app.kubernetes.io/name: prometheus}}
      ports: [{port: 7400}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: lockstep-begin}
data:
  # New pods wait until lockstep cluster init creates the cluster. A pod that has
  # lost its volume neither starts nor creates a second cluster. Name it here to let it
  # rejoin and get its copies from the others.
  replace: ''
  # Add recipients: [age1…] from lockstep backup key to encrypt them.
  backup: |
    backup:
      dir: s3://lockstep-backups/cluster
      endpoint: https://s3.example.org
      credentials: /backup/s3.keys
      cluster: continuous
  configure: |
    set -eu
    domain=lockstep.$NAMESPACE.svc.cluster.local
    {
      echo "name: $POD_NAME"
      echo "http: $POD_NAME.$domain:7400"
      echo "raft: $POD_NAME.$domain:7500"
      echo "http_listen: ':7400'" # kubectl port-forward connects to the pod's localhost
      echo "raft_listen: ':7500'" # its name may still lead to the former pod's address
      echo "shutdown_delay: 5s"   # until Services have stopped sending requests here
      echo "cert: /certs/$POD_NAME.crt"
      echo "key: /certs/$POD_NAME.key"
      cat /scripts/backup
      if grep -qw "$POD_NAME" /scripts/replace; then echo "replace: true"; fi
      echo "join: ['lockstep-0.$domain:7500', 'lockstep-1.$domain:7500', 'lockstep-2.$domain:7500']"
    } >/start/lockstep.yaml
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: lockstep}
spec:
  serviceName: lockstep
  replicas: 3
  podManagementPolicy: Parallel # a cluster that was stopped needs a majority to be ready
  selector: {matchLabels: {app.kubernetes.io/name: lockstep}}
  template:
    metadata:
      labels: {app.kubernetes.io/name: lockstep}
      annotations: {prometheus.io/scrape: 'true', prometheus.io/scheme: https, prometheus.io/port: '7400', kubectl.kubernetes.io/default-container: lockstep}
    spec:
      enableServiceLinks: false # would set LOCKSTEP_HTTP_… variables that nodes don't know
      terminationGracePeriodSeconds: 45 # more than shutdown_delay plus 35 s
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app.kubernetes.io/name: lockstep}}}
      initContainers:
        - name: configure
          image: busybox:1.37
          command: [sh, /scripts/configure]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
          securityContext: &confined {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: scripts, mountPath: /scripts}
            - {name: start, mountPath: /start}
      containers:
        - name: lockstep
          image: lockstep
          args: [serve, --config, /start/lockstep.yaml, --log-format, json]
          env:
            - {name: LOCKSTEP_CACERT, value: /certs/ca.crt}
            - {name: LOCKSTEP_SERVER, value: 'localhost:7400'} # for kubectl exec
            - {name: LOCKSTEP_MEMORY, valueFrom: {resourceFieldRef: {resource: requests.memory}}} # a pod above its request is evicted first
          ports:
            - {name: http, containerPort: 7400}
            - {name: raft, containerPort: 7500}
          # Neither waiting for cluster init nor catching up must cause a restart.
          livenessProbe: {httpGet: {path: /healthz, port: http, scheme: HTTPS}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: http, scheme: HTTPS}, periodSeconds: 2, timeoutSeconds: 2}
          startupProbe: {httpGet: {path: /healthz, port: http, scheme: HTTPS}, periodSeconds: 2, failureThreshold: 1000000}
          resources: {requests: {cpu: 500m, memory: 1Gi}, limits: {memory: 2Gi}}
          securityContext: *confined
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: start, mountPath: /start}
            - {name: temporary, mountPath: /tmp}
            - {name: certs, mountPath: /certs, readOnly: true} # a changed Secret needs no restart
            - {name: backup, mountPath: /backup, readOnly: true}
      volumes:
        - {name: scripts, configMap: {name: lockstep-begin}}
        - {name: start, emptyDir: {}}
        - {name: temporary, emptyDir: {}}
        - {name: certs, secret: {secretName: lockstep-certs, defaultMode: 288}} # 0440
        - {name: backup, secret: {secretName: lockstep-backup, defaultMode: 288}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
