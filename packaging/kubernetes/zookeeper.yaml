# Three members for ZooKeeper clients, who connect to zookeeper-client:2181. Needs Kubernetes 1.32 or later, and the secret
# `zookeeper-tls`; see docs/operating/production.md.
apiVersion: v1
kind: Service
metadata:
  name: zookeeper
spec:
  clusterIP: None
  # Members must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: { app: zookeeper }
  ports:
    - { name: nodes, port: 12181 }
    - { name: metrics, port: 9141 }
---
apiVersion: v1
kind: Service
metadata:
  name: zookeeper-client
spec:
  selector: { app: zookeeper }
  ports:
    - { name: clients, port: 2181 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zookeeper
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: zookeeper }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zookeeper
spec:
  serviceName: zookeeper
  replicas: 3
  ordinals: { start: 1 }
  # The first member is not ready until others run.
  podManagementPolicy: Parallel
  # A rolling update would stop a pod even while another is down. `packaging/kubernetes/roll zookeeper` replaces the pods instead.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: { app: zookeeper }
  template:
    metadata:
      labels: { app: zookeeper }
    spec:
      automountServiceAccountToken: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: zookeeper }
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: zookeeper
          image: pasc
          args:
            - serve
            - zookeeper
            - --id=$(ID)
            - --members=zookeeper-1.zookeeper,zookeeper-2.zookeeper,zookeeper-3.zookeeper
            - --bind=0.0.0.0
            - --data=/data/zookeeper
            - --tls=/etc/pasc/tls
            - --metrics=0.0.0.0:9141
            - --log=json
          env:
            - name: ID
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
          ports:
            - { name: clients, containerPort: 2181 }
            - { name: nodes, containerPort: 12181 }
            - { name: metrics, containerPort: 9141 }
          # The name service may give a pod's old address for half a minute. The member waits for the new one.
          startupProbe:
            httpGet: { path: /health, port: metrics }
            periodSeconds: 2
            failureThreshold: 60
          # Not /ready: restarting a member does not bring a quorum back.
          livenessProbe:
            httpGet: { path: /health, port: metrics }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /ready, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: { cpu: "1", memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tls, mountPath: /etc/pasc/tls, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: zookeeper-tls, defaultMode: 288 }     # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
